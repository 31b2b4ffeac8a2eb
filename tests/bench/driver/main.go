// The client of scripts/bench. It calls every store through etcd's client for Go, and answers with lines of JSON. Its
// order is one argument of JSON. It is built with the modules of tests/tools/go.mod.
package main

import (
	"encoding/binary"
	"encoding/json"
	"log"
	"math/rand/v2"
	"os"
	"runtime/debug"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("driver: ")
	commands := map[string]interface{ run() }{"fill": &filling{}, "calls": &calling{}, "loads": &contest{}}
	if len(os.Args) != 3 || commands[os.Args[1]] == nil {
		log.Fatal("usage: driver fill|calls|loads ORDER")
	}
	command := commands[os.Args[1]]
	check("read the order", json.Unmarshal([]byte(os.Args[2]), command))
	debug.SetGCPercent(400) // the client shares the CPU with the members
	command.run()
}

func check(what string, err error) {
	if err != nil {
		log.Fatalf("cannot %s: %v", what, err)
	}
}

func answer(value any) {
	check("answer", json.NewEncoder(os.Stdout).Encode(value))
}

// connect returns a client that calls these endpoints in turns. Without a folder of certificates there is no TLS.
func connect(certs string, endpoints ...string) *clientv3.Client {
	config := clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()}
	var err error
	if certs != "" {
		files := transport.TLSInfo{TrustedCAFile: certs + "/ca.crt", CertFile: certs + "/tls.crt", KeyFile: certs + "/tls.key"}
		config.TLS, err = files.ClientConfig()
		check("read the certificates", err)
	}
	client, err := clientv3.New(config)
	check("make a client", err)
	return client
}

// randomValue is new each time. A store compresses many values together, so one that is repeated would take no room.
func randomValue(size int) string {
	value := make([]byte, 0, size+7)
	for len(value) < size {
		value = binary.LittleEndian.AppendUint64(value, rand.Uint64())
	}
	return string(value[:size])
}
