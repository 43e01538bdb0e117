package server

import (
	"net"
	"time"
)

// silenceLimit is how long a sandbox's node may acknowledge nothing before its connections count as broken. A busy or silent tool is not
// affected, because the kernel answers for it.
const silenceLimit = 30 * time.Second

// sandboxDialer returns a dialer whose connections break when their peer was silent for this long. A lost node closes no connection. By
// default, a call that is sent to it would wait until the kernel gives up retransmitting, after about 15 minutes.
func sandboxDialer(limit time.Duration) *net.Dialer {
	const probes = 5
	interval := limit / (probes + 1)
	return &net.Dialer{
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: interval, Interval: interval, Count: probes},
		Control:         limitRetransmission(limit),
	}
}
