package main

import (
	"context"
	"errors"
	"flag"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/browsersession"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/task"
)

// browserSessions is what prepare asks the server for.
type browserSessions struct {
	server, grant string
	fetched       []string
}

func (b *browserSessions) addFlags(flags *flag.FlagSet) {
	flags.StringVar(&b.server, "server", "", "URL of the sandbox server's pod endpoint")
	flags.StringVar(&b.grant, "grant", "", "folder to write the token and the view's certificate of an enrolment to")
	flags.Func("session", "CONNECTION=FILE: a browser session to fetch; may be repeated", func(value string) error {
		b.fetched = append(b.fetched, value)
		return nil
	})
}

func (b *browserSessions) prepare(identityDir string) task.Answer {
	ctx := context.Background()
	id, err := agentapi.ReadIdentity(filepath.Join(identityDir, agentapi.TokenFile))
	if err == nil && b.grant != "" {
		err = browsersession.WriteGrant(ctx, id, b.server, b.grant)
	}
	for _, session := range b.fetched {
		if connection, file, _ := strings.Cut(session, "="); err == nil {
			err = browsersession.Fetch(ctx, id, b.server, connection, file)
		}
	}
	switch refusal, refused := errors.AsType[*agentapi.Refusal](err); {
	case refused && refusal.Code == http.StatusNotFound:
		return task.Answer{Reason: task.ReasonNotEnrolled, Message: refusal.Message}
	case err != nil:
		return task.Answer{Reason: task.ReasonPrepareFailed, Message: browsersession.FetchFailed + err.Error()}
	}
	return task.Answer{}
}
