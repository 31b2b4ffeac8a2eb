package main

import (
	"bufio"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// struct seccomp_notif and struct seccomp_notif_resp of <linux/seccomp.h>.
type notification struct {
	id uint64
	_  [72]byte
}
type response struct {
	id    uint64
	_     [12]byte
	flags uint32
}

// disk runs a command and delays its fsyncs. An order is the delay in milliseconds; so is the first argument.
//
// A seccomp filter hands only these calls to this process. An attached strace would stop at every system call, which is
// a second fault.
func disk(args []string) {
	var delay atomic.Int64
	set := func(text string) {
		ms, err := strconv.ParseFloat(text, 64)
		check("read the delay", err)
		delay.Store(int64(ms * float64(time.Millisecond)))
	}
	set(args[0])
	listener := make(chan uintptr)
	go runFiltered(args[1:], listener)
	go serve(<-listener, &delay)
	for orders := bufio.NewScanner(os.Stdin); orders.Scan(); {
		set(orders.Text())
		answer(nil)
	}
}

// The filter holds for this thread, and for the command that it starts. This process ends with the command.
func runFiltered(words []string, listener chan<- uintptr) {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	// As with a real disk, only a fatal signal ends the wait.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		check("install a seccomp filter, which needs root and Linux 5.19", errno)
	}
	listener <- fd
	command := exec.Command(words[0], words[1:]...)
	command.Stdout, command.Stderr = os.Stderr, os.Stderr
	check("run "+words[0], command.Run())
	os.Exit(0)
}

func serve(listener uintptr, delay *atomic.Int64) {
	// From Linux 6.6 on, this switches to the caller and back without a wait for a CPU.
	unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SET_FLAGS, unix.SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP)
	release := func(id uint64) { // fails only if the caller was killed
		reply := response{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		for errno := unix.EINTR; errno == unix.EINTR; {
			_, _, errno = unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&reply)))
		}
	}
	for {
		var call notification
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call)))
		if errno == unix.EINTR || errno == unix.ENOENT {
			continue
		} else if errno != 0 {
			check("wait for an fsync", errno)
		}
		id, wait := call.id, unix.NsecToTimespec(delay.Load())
		if wait.Nano() == 0 {
			release(id)
			continue
		}
		go func() {
			for unix.Nanosleep(&wait, &wait) == unix.EINTR { // Go's timers may be a millisecond late
			}
			release(id)
		}()
	}
}
