package main

import (
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// delayIn follows a file that has a number of milliseconds.
func delayIn(path string) func() time.Duration {
	var milliseconds atomic.Int64
	go func() {
		for ; ; time.Sleep(100 * time.Millisecond) {
			text, _ := os.ReadFile(path)
			if value, err := strconv.Atoi(string(text)); err == nil {
				milliseconds.Store(int64(value))
			}
		}
	}()
	return func() time.Duration { return time.Duration(milliseconds.Load()) * time.Millisecond }
}

func relay(delay func() time.Duration, from, to string) {
	listener, err := net.Listen("tcp", from)
	check(err)
	for {
		near, err := listener.Accept()
		check(err)
		far, err := net.Dial("tcp", to)
		if err != nil {
			near.Close()
			continue
		}
		go forward(delay, near, far)
		go forward(delay, far, near)
	}
}

func forward(delay func() time.Duration, from, to net.Conn) {
	type packet struct {
		data []byte
		due  time.Time
	}
	packets := make(chan packet, 4096)
	go func() {
		defer to.Close()
		for next := range packets {
			time.Sleep(time.Until(next.due))
			// After an error the other direction closes `from`, which ends this loop.
			_, _ = to.Write(next.data)
		}
	}()
	defer close(packets)
	for buffer := make([]byte, 1<<16); ; {
		count, err := from.Read(buffer)
		if err != nil {
			return
		}
		packets <- packet{append([]byte(nil), buffer[:count]...), time.Now().Add(delay())}
	}
}

// From seccomp_unotify(2).
const (
	setNoNewPrivileges = 38
	setModeFilter      = 1
	withListener       = 8
	allow, notify      = 0x7fff0000, 0x7fc00000
	receive, send      = 0xc0502100, 0xc0182101
	continueCall       = 1
)

// slowDisk works on any program, also a static one, and costs nothing in its other system calls.
func slowDisk(delay func() time.Duration, command []string) {
	// The filter belongs to this thread, and the child inherits it.
	runtime.LockOSThread()
	const load, jumpIfEqual, end = 0x20, 0x15, 0x06
	filter := []syscall.SockFilter{
		{Code: load},
		{Code: jumpIfEqual, Jt: 2, K: syscall.SYS_FSYNC},
		{Code: jumpIfEqual, Jt: 1, K: syscall.SYS_FDATASYNC},
		{Code: end, K: allow},
		{Code: end, K: notify},
	}
	program := syscall.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, err := syscall.Syscall6(syscall.SYS_PRCTL, setNoNewPrivileges, 1, 0, 0, 0, 0); err != 0 {
		check(err)
	}
	seccomp := map[string]uintptr{"amd64": 317, "arm64": 277}[runtime.GOARCH]
	listener, _, err := syscall.Syscall(seccomp, setModeFilter, withListener, uintptr(unsafe.Pointer(&program)))
	if err != 0 {
		check(err)
	}
	go delaySyncs(delay, listener)
	child := exec.Command(command[0], command[1:]...)
	child.Stdout, child.Stderr = os.Stderr, os.Stderr
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(child.Start())
	_, _ = os.Stdout.WriteString(strconv.Itoa(child.Process.Pid) + "\n")
	check(child.Wait())
}

func delaySyncs(delay func() time.Duration, listener uintptr) {
	for {
		var call [10]uint64
		// A signal to either process ends the wait with an error.
		if _, _, err := syscall.Syscall(syscall.SYS_IOCTL, listener, receive, uintptr(unsafe.Pointer(&call))); err != 0 {
			continue
		}
		go func(id uint64) {
			time.Sleep(delay())
			answer := [3]uint64{id, 0, continueCall << 32}
			_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, listener, send, uintptr(unsafe.Pointer(&answer)))
		}(call[0])
	}
}
