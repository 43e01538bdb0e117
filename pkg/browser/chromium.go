package browser

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

var errBrowserEnded = errors.New("the browser has exited: if the container ran out of memory, raise the class's limit")

// startChromium gives the context of a tab that shows no page. The context ends if the browser does.
func startChromium(program string) (_ context.Context, stop func(), err error) {
	home, err := os.MkdirTemp("", "browser-")
	if err != nil {
		return nil, nil, fmt.Errorf("making the browser's folder: %w", err)
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.UserDataDir(filepath.Join(home, "profile")),
		chromedp.Env("HOME="+home), chromedp.DisableGPU, chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.NoSandbox, chromedp.Flag("no-zygote", true), // a restricted pod allows Chromium no sandbox of its own
		chromedp.Flag("disable-popup-blocking", false), chromedp.Flag("force-webrtc-ip-handling-policy", "disable_non_proxied_udp"))
	if proxy := os.Getenv("HTTPS_PROXY"); proxy != "" { // loopback too, or a page could call this program
		options = append(options, chromedp.ProxyServer(proxy), chromedp.Flag("proxy-bypass-list", "<-loopback>"))
	}
	allocator, stopAllocator := chromedp.NewExecAllocator(context.Background(), options...)
	silent := func(string, ...any) {} // its messages may quote a page
	root, stopRoot := chromedp.NewContext(allocator, chromedp.WithErrorf(silent), chromedp.WithLogf(silent))
	stop = func() {
		stopRoot()
		stopAllocator()
		_ = os.RemoveAll(home)
	}
	if err = trust(home, os.Getenv("SSL_CERT_FILE")); err == nil {
		_, err = chromedp.CallBrowser(root, cdpbrowser.SetDownloadBehavior, cdpbrowser.SetDownloadBehaviorParams{Behavior: cdpbrowser.SetDownloadBehaviorBehaviorDeny})
	}
	if err == nil {
		err = chromedp.Do(root)
	}
	if err != nil {
		stop()
		return nil, nil, fmt.Errorf("starting the browser: %w", err)
	}
	return root, stop, nil
}

// trust adds the certificate authorities of the egress proxy and of the Connection to Chromium's own. It reads them only from NSS's database. Its flag
// --ignore-certificate-errors-spki-list would accept any certificate that merely comes together with one of them.
func trust(home, bundleFile string) error {
	if bundleFile == "" {
		return nil
	}
	text, err := os.ReadFile(bundleFile)
	database := filepath.Join(home, ".pki", "nssdb")
	if err := errors.Join(err, os.MkdirAll(database, 0o700)); err != nil {
		return err
	}
	certutil := func(input []byte, args ...string) error {
		cmd := exec.Command("/usr/bin/certutil", append(args, "-d", "sql:"+database)...)
		cmd.Stdin = bytes.NewReader(input)
		if said, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("adding %s to the trusted certificates: certutil: %w: %s", bundleFile, err, said)
		}
		return nil
	}
	public := map[string]bool{}
	for root := range bundle.Roots() {
		public[string(root.Certificate)] = true
	}
	err = certutil(nil, "-N", "--empty-password")
	for block, rest := pem.Decode(text); block != nil && err == nil; block, rest = pem.Decode(rest) {
		if !public[string(block.Bytes)] {
			err = certutil(pem.EncodeToMemory(block), "-A", "-a", "-t", "C,,", "-n", strconv.Itoa(len(rest)))
		}
	}
	return err
}
