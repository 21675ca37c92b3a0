package main

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

// One direction of a connection holds up to 64 MiB, so the proxy's window never limits a member.
const (
	chunkBytes     = 64 << 10
	chunksInFlight = 1024
)

// proxy forwards each route, FROM=TO, with half the round trip in each direction. It ends with its standard input.
func proxy(routes []string) {
	for _, route := range routes {
		from, to, _ := strings.Cut(route, "=")
		listener := must(net.Listen("tcp", from))
		go func() {
			for {
				go forward(must(listener.Accept()), to)
			}
		}()
	}
	fmt.Println("listening")
	io.Copy(io.Discard, os.Stdin)
}

func forward(near net.Conn, to string) {
	far, err := net.Dial("tcp", to)
	if err != nil {
		near.Close()
		return
	}
	go copyLate(far, near)
	copyLate(near, far)
}

func copyLate(to, from net.Conn) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	line := make(chan chunk, chunksInFlight)
	go func() {
		defer close(line)
		buffer := make([]byte, chunkBytes)
		for {
			count, err := from.Read(buffer)
			if err != nil {
				return
			}
			line <- chunk{append([]byte(nil), buffer[:count]...), time.Now().Add(*roundTrip / 2)}
		}
	}()
	defer to.Close()
	for next := range line {
		// Go's timers can be a millisecond late.
		for left := time.Until(next.due); left > 0; left = time.Until(next.due) {
			span := syscall.NsecToTimespec(left.Nanoseconds())
			syscall.Nanosleep(&span, nil)
		}
		if _, err := to.Write(next.data); err != nil {
			from.Close()
		}
	}
}
