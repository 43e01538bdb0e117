package egress

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/trust"
)

func idle(set *rules.Set) { set.Idle, set.Sources = set.Sources, nil }

func TestIdlePod_GetsTheCertificate_ButReachesNoHost(t *testing.T) {
	inWorld(t, func(w *world) {
		assert.Regexp(w, "^403 ", w.get("http://"+trust.Host+trust.IdlePath), "while its claim lasts")
		w.allow(idle)
		assert.Regexp(w, `^200 {"authority"`, w.get("http://"+trust.Host))
		assert.Contains(w, w.get("https://"+api), "Forbidden")
	})
}

func TestIdlePod_ARequestOfTheEarlierClaim_IsNotServedForTheNext(t *testing.T) {
	inWorld(t, func(w *world) {
		w.allow(idle)
		waiting := w.send("", "CONNECT "+api+":443 HTTP/1.1\r\nHost: "+api+"\r\n\r\n")
		synctest.Wait()
		assert.Equal(w, "204 ", w.get("http://"+trust.Host+trust.IdlePath))
		w.allow(func(*rules.Set) {})
		assert.Empty(w, rest(waiting))
		assert.Regexp(w, "^200 ", w.get("https://"+api))
	})
}
