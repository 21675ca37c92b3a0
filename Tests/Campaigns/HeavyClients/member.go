package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
)

// member is one server process, which can be killed and started again.
type member struct {
	name    string
	address string // for clients
	command []string
	logPath string
	// onDeath reports an exit that kill did not cause.
	onDeath func(cause string)
	// control is the connection for the checks.
	control *grpc.ClientConn
	link    link

	mutex   sync.Mutex
	process *os.Process // nil while the member is down
	exited  chan struct{}
}

// start does nothing if the member is running.
func (m *member) start() error {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.process != nil {
		return nil
	}
	log, err := os.OpenFile(m.logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	command := exec.Command(m.command[0], m.command[1:]...)
	command.Stdout, command.Stderr = log, log
	// An ETCD_ variable of the caller would change the member's flags.
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "ETCD_") {
			command.Env = append(command.Env, variable)
		}
	}
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if err := command.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	m.process, m.exited = command.Process, exited
	go func() {
		defer close(exited)
		command.Wait()
		m.mutex.Lock()
		wasKilled := m.process != command.Process
		m.mutex.Unlock()
		// The member may have crashed just before kill was called.
		if !wasKilled || command.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
			m.onDeath(command.ProcessState.String())
		}
	}()
	return nil
}

func (m *member) kill() {
	m.mutex.Lock()
	process, exited := m.process, m.exited
	m.process = nil
	m.mutex.Unlock()
	if process != nil {
		process.Kill()
		<-exited
	}
}

func (m *member) signal(signal syscall.Signal) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.process != nil {
		m.process.Signal(signal)
	}
}

// procPath is the path of a file of the process in /proc. It does not exist while the member is down.
func (m *member) procPath(name string) string {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	pid := 0
	if m.process != nil {
		pid = m.process.Pid
	}
	return fmt.Sprintf("/proc/%d/%s", pid, name)
}

// anonymousBytes is the resident memory without mapped files, which the kernel can evict. 0 if the member is down.
func (m *member) anonymousBytes() int {
	status, _ := os.ReadFile(m.procPath("status"))
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	var kibibytes int
	fmt.Sscan(rest, &kibibytes)
	return kibibytes * 1024
}

// processorTime is 0 if the member is down.
func (m *member) processorTime() time.Duration {
	const user, system, tick = 11, 12, 10 * time.Millisecond
	stat, _ := os.ReadFile(m.procPath("stat"))
	_, rest, _ := strings.Cut(string(stat), ") ")
	fields := strings.Fields(rest)
	if len(fields) <= system {
		return 0
	}
	inUser, _ := strconv.Atoi(fields[user])
	inSystem, _ := strconv.Atoi(fields[system])
	return time.Duration(inUser+inSystem) * tick
}

func (m *member) status(ctx context.Context) (*pb.StatusResponse, error) {
	return pb.NewMaintenanceClient(m.control).Status(ctx, &pb.StatusRequest{})
}

func (m *member) metrics() (string, error) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 10 * time.Second}
	response, err := client.Get("http://" + m.address + "/metrics")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("/metrics: %s", response.Status)
	}
	text, err := io.ReadAll(response.Body)
	return string(text), err
}

// metric is the sum of a metric over its labels. A counter that is not listed yet counts as 0.
func (m *member) metric(name string) (int, error) {
	text, err := m.metrics()
	sum := 0.0
	for _, line := range strings.Split(text, "\n") {
		if strings.HasPrefix(line, name+"{") || strings.HasPrefix(line, name+" ") {
			value, _ := strconv.ParseFloat(line[strings.LastIndex(line, " ")+1:], 64)
			sum += value
		}
	}
	return int(sum), err
}
