// The parts of scripts/resilience that Python is too slow for. Each takes orders on stdin, one a line, and answers each
// with a line of JSON. It is built with the modules of tests/tools/go.mod.
package main

import (
	"encoding/json"
	"log"
	"os"
)

func main() {
	log.SetFlags(0)
	commands := map[string]func([]string){"load": load, "clients": clients, "roam": roam, "relay": relay, "disk": disk}
	if len(os.Args) < 2 || commands[os.Args[1]] == nil {
		log.Fatal("usage: rig load|clients|roam|relay|disk ARGUMENT...")
	}
	log.SetPrefix("rig " + os.Args[1] + ": ")
	commands[os.Args[1]](os.Args[2:])
}

func check(what string, err error) {
	if err != nil {
		log.Fatalf("cannot %s: %v", what, err)
	}
}

func answer(value any) {
	check("answer", json.NewEncoder(os.Stdout).Encode(value))
}
