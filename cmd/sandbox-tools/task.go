package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/canary"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/handover"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
	"github.com/altairalabs/omnia-sandboxes/pkg/toolserver"
	"github.com/altairalabs/omnia-sandboxes/pkg/workspace"
)

const (
	// A workspace pod has 512 MiB and 15 minutes. The rest of that time is for placing the files and for answering.
	workspacePodMemory = 384 << 20
	workspacePodTime   = 12 * time.Minute
	// prepare runs within the limits of a class, which may be 64 MiB.
	prepareMemory = 32 << 20
)

// taskCommand declares the flags of a command that answers by its termination message, and returns what runs it.
func taskCommand(flags *flag.FlagSet) func() error {
	volume := flags.String("volume", "", "folder at which the workspace volume is mounted")
	taskJSON := flags.String("task", "", "what to do on the volume, as JSON")
	log := flags.String("termination-log", "/dev/termination-log", "file to write the answer to")
	var install string
	var sessions browserSessions
	if flags.Name() == task.CommandPrepare {
		sessions.addFlags(flags)
		flags.StringVar(&install, "install", "", "folder to copy this program to")
	}
	var wait network
	if flags.Name() == task.CommandPrepare || flags.Name() == canary.CommandProbe {
		wait.addFlags(flags)
	}
	return func() error {
		if (*volume == "") != (*taskJSON == "") || *volume == "" && install == "" && wait.canary == "" {
			exit(2, usage)
		}
		if flags.Name() == canary.CommandProbe {
			return report(wait.probe(), task.Details{}, *log)
		}
		if install != "" {
			if err := toolserver.Prepare(install, *log); err != nil {
				return err
			}
		}
		var answer task.Answer
		var details task.Details
		if *volume != "" {
			answer, details = runTask(flags.Name(), *volume, *taskJSON)
		}
		if wait.canary != "" && answer.Reason == "" { // after the files, because the network plugin works meanwhile
			answer = wait.prepare()
		}
		if sessions.server != "" && answer.Reason == "" { // a pod that is not isolated gets no session
			if failure := sessions.prepare(agentapi.IdentityDir); failure.Reason != "" {
				answer = failure
			}
		}
		return report(answer, details, *log)
	}
}

// runTask handles no signal. SIGTERM ends the process without an answer, as any kill does, and the task can be run again.
func runTask(command, volume, taskJSON string) (task.Answer, task.Details) {
	syscall.Umask(0) // A directory then has its mode even if the process is killed right after creating it.
	if command == task.CommandPrepare {
		debug.SetMemoryLimit(prepareMemory)
		return workspace.Run(context.Background(), command, volume, []byte(taskJSON), nil)
	}
	debug.SetMemoryLimit(workspacePodMemory)
	ctx, cancel := context.WithTimeout(context.Background(), workspacePodTime)
	defer cancel()
	return workspace.Run(ctx, command, volume, []byte(taskJSON), acceptServer)
}

// acceptServer waits for the server to relay a push or a pull.
func acceptServer(ctx context.Context, server string) (io.ReadWriteCloser, error) {
	listener, certificate, err := listen(task.Details{})
	if err != nil {
		return nil, err
	}
	waiting, cancel := context.WithTimeout(ctx, handover.Patience)
	defer cancel()
	conn, err := handover.Accept(waiting, listener, certificate, server)
	if err != nil {
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	return conn, conn.SetDeadline(deadline)
}

// listen opens the port for the server, and logs the details with the key by which the server knows this pod.
func listen(details task.Details) (net.Listener, tls.Certificate, error) {
	certificate := handover.NewCertificate()
	listener, err := net.Listen("tcp", fmt.Sprint(":", handover.Port))
	if err != nil {
		return nil, certificate, err
	}
	details.DiffKey = handover.Fingerprint(certificate)
	return listener, certificate, json.NewEncoder(os.Stdout).Encode(details)
}

// report writes the details first, so that they are in the log whenever there is an answer.
func report(answer task.Answer, details task.Details, terminationLog string) error {
	message, err := json.Marshal(answer)
	err = errors.Join(err, publish(details), os.WriteFile(terminationLog, message, 0o644))
	if err == nil && answer.Reason != "" {
		// Nothing goes to stderr. A container's log merges the two streams in any order, and the details must be its first line.
		os.Exit(1)
	}
	return err
}

// publish logs the details. If they offer a diff, it then waits until the server has fetched that.
func publish(details task.Details) error {
	if details.Offer == nil {
		return json.NewEncoder(os.Stdout).Encode(details)
	}
	listener, certificate, err := listen(details)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), handover.Patience)
	defer cancel()
	handover.Offer(ctx, listener, certificate, details.Offer.Recipient, details.Offer.Diff)
	return nil
}
