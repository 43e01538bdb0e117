package wrapper

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/await"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/agentapi"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/attest"
)

const (
	// minPause keeps a pod within the five calls a second that the pod endpoint allows.
	minPause = 200 * time.Millisecond
	// maxDeliveryPause is short, because a session may be waiting for this pod.
	maxDeliveryPause = 2 * time.Second
	// renewalPause is the least time between two renewals. Tokens that end with their session get shorter and shorter.
	renewalPause = 10 * time.Second
)

// Attest fills the session's directory once, for an agent that has no wrapper. It tries until it has a token, or is refused.
func (p *Pod) Attest(ctx context.Context) error {
	if p.mounted() {
		return errors.New("this pod has nothing to attest: use a TrustTier with attestation, or read the token in " + agentapi.SessionDir)
	}
	_, err := p.await(ctx, func(err error) bool { return ended(err) || errors.As(err, new(*attest.RefusedError)) })
	return err
}

func ended(err error) bool { return errors.Is(err, errEnded) }

// mounted says that the kubelet brings the session's files, and renews them.
func (p *Pod) mounted() bool { return !p.claimMode && !p.hasInput() }

func (p *Pod) hasInput() bool {
	_, err := p.read(agentapi.InputDir, agentapi.SessionFile)
	return err == nil
}

// await returns when the session's directory is filled, or after an error that is final.
func (p *Pod) await(ctx context.Context, final func(error) bool) (b agentapi.Bootstrap, err error) {
	if p.mounted() {
		if err := p.readJSON(agentapi.SessionDir, agentapi.SessionFile, &b.Session); err != nil {
			return b, fmt.Errorf("run this in the pod of an AgentSession: %w", err)
		}
		return b, nil
	}
	var logged string
	for pause := minPause; ; pause = min(2*pause, maxDeliveryPause) {
		if b, err = p.deliver(ctx, false); err == nil || final(err) || ctx.Err() != nil {
			return b, err
		}
		if err.Error() != logged {
			logged = err.Error()
			p.log.Print("waiting for the session: ", logged)
		}
		// The pods of a pool lose their server at the same moment.
		_ = await.Timer(ctx, p.after(pause+rand.N(pause/2)))
	}
}

// renew replaces the token until the session or ctx ends. After a failure the agent keeps the token that it has.
func (p *Pod) renew(ctx context.Context, expires time.Time) {
	due := agentapi.RenewalTime(p.now(), expires)
	for await.Timer(ctx, p.after(max(due.Sub(p.now()), renewalPause))) == nil {
		switch b, err := p.deliver(ctx, true); {
		case err == nil:
			due = agentapi.RenewalTime(p.now(), b.ExpiresAt)
		case ended(err), ctx.Err() != nil:
			return
		default:
			p.log.Print("renewing the token failed, will retry: ", err)
		}
	}
}

// deliver is one attempt. It writes the token last, so that whoever finds that finds the other files too.
func (p *Pod) deliver(ctx context.Context, renewal bool) (agentapi.Bootstrap, error) {
	b, err := p.fetch(ctx, renewal)
	if err == nil && !renewal {
		err = errors.Join(p.writeJSON(agentapi.SessionFile, b.Session), p.write(agentapi.TaskFile, []byte(b.Task)))
	}
	if err == nil && b.Token.Token == "" {
		b.Token, err = p.showEvidence(ctx, b.Release)
	}
	if err != nil {
		return b, err
	}
	return b, p.write(agentapi.TokenFile, []byte(b.Token.Token))
}

// fetch gets the session as it is now: a running pod may get another release. It waits for as long as the pod is free.
func (p *Pod) fetch(ctx context.Context, renewal bool) (b agentapi.Bootstrap, err error) {
	if p.hasInput() {
		task, err := p.read(agentapi.InputDir, agentapi.TaskFile)
		b.Task = string(task)
		err = errors.Join(err, p.readJSON(agentapi.InputDir, agentapi.SessionFile, &b.Session), p.readJSON(agentapi.InputDir, agentapi.ReleaseFile, &b.Release))
		return b, err
	}
	for {
		asked := p.now()
		answer, err := p.post(ctx, agentapi.BootstrapPath+"?wait="+pollSeconds+"&renew="+strconv.FormatBool(renewal))
		if err != nil {
			return b, err
		}
		if len(answer) > 0 {
			err = json.Unmarshal(answer, &b)
			return b, err
		}
		_ = await.Timer(ctx, p.after(minPause-p.now().Sub(asked)))
	}
}

// showEvidence gets a token from the attestation service. The nonce goes into the evidence as text: its 44 bytes fit the 64 of a report's data.
func (p *Pod) showEvidence(ctx context.Context, release agentapi.Release) (agentapi.Token, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.evidenceURL+"?runtime_data="+url.QueryEscape(release.Nonce), nil)
	if err := errors.Join(err, p.writeJSON(agentapi.ReleaseFile, release)); err != nil {
		return agentapi.Token{}, err
	}
	evidence, err := agentapi.Send(request, nil)
	if err != nil {
		return agentapi.Token{}, fmt.Errorf("getting evidence (use a confidential RuntimeClass whose guest serves its attestation API, or set %s): %w", EvidenceVariable, err)
	}
	return attest.Fetch(ctx, release, evidence)
}
