package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"time"

	"golang.org/x/sys/unix"
)

// What a narrow link queues before it drops packets.
const maxQueue = 100 * time.Millisecond

type packet struct {
	due  time.Duration
	data []byte
}

// One direction between two members.
type link struct {
	queue     []packet
	busyUntil time.Duration
	bytes     int
}

type network struct {
	tun                        int
	began                      time.Time
	delayMs, lossPercent, mbit float64
	links                      [][]link // by the third byte of the source and of the destination
}

// relay makes a tun device, and hands each packet that is routed into it back to the kernel: later, or never.
// An order is "DELAY_MS LOSS_PERCENT MBIT_PER_S"; 0 is no limit. The answer has the bytes that each link has carried.
// The arguments are the name of the device and the number of members.
func relay(args []string) {
	var members int
	_, err := fmt.Sscan(args[1], &members)
	check("read the number of members", err)
	n := network{tun: openTun(args[0]), began: time.Now()}
	for range members + 1 {
		n.links = append(n.links, make([]link, members+1))
	}
	buffer := make([]byte, 1<<16)
	waits := []unix.PollFd{{Fd: 0, Events: unix.POLLIN}, {Fd: int32(n.tun), Events: unix.POLLIN}}
	for {
		timeout := unix.NsecToTimespec(int64(n.deliver())) // Go's timers may be a millisecond late
		if ready, _ := unix.Ppoll(waits, &timeout, nil); ready <= 0 {
			continue
		}
		if waits[0].Revents != 0 {
			size, _ := unix.Read(0, buffer)
			if size <= 0 {
				return
			}
			n.obey(string(buffer[:size]))
		}
		for range 64 {
			size, _ := unix.Read(n.tun, buffer)
			if size <= 0 {
				break
			}
			n.accept(buffer[:size])
		}
	}
}

func openTun(name string) int {
	tun, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK, 0)
	check("open /dev/net/tun", err)
	request, err := unix.NewIfreq(name)
	check("name the tun device", err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	check("make the tun device", unix.IoctlIfreq(tun, unix.TUNSETIFF, request))
	return tun
}

func (n *network) obey(order string) {
	_, err := fmt.Sscan(order, &n.delayMs, &n.lossPercent, &n.mbit)
	check("read an order", err)
	carried := []int{}
	for _, from := range n.links {
		for _, link := range from {
			carried = append(carried, link.bytes)
		}
	}
	answer(carried)
}

func (n *network) accept(data []byte) {
	if len(data) < 20 || data[0]>>4 != 4 || int(max(data[14], data[18])) >= len(n.links) {
		return
	}
	if 100*rand.Float64() < n.lossPercent {
		return
	}
	link, leaves := &n.links[data[14]][data[18]], time.Since(n.began)
	if n.mbit > 0 {
		if link.busyUntil > leaves+maxQueue {
			return
		}
		leaves = max(leaves, link.busyUntil) + time.Duration(float64(len(data))*8000/n.mbit)
		link.busyUntil = leaves
	}
	link.bytes += len(data)
	link.queue = append(link.queue, packet{leaves + time.Duration(n.delayMs*1e6), bytes.Clone(data)})
}

// deliver writes the packets that are due, and returns the time until the next one is.
func (n *network) deliver() time.Duration {
	now := time.Since(n.began)
	next := now + time.Second
	for _, from := range n.links {
		for i := range from {
			link := &from[i]
			for len(link.queue) > 0 && link.queue[0].due <= now {
				_, err := unix.Write(n.tun, link.queue[0].data)
				check("write a packet", err)
				link.queue = link.queue[1:]
			}
			if len(link.queue) > 0 {
				next = min(next, link.queue[0].due)
			}
		}
	}
	return max(0, next-time.Since(n.began))
}
