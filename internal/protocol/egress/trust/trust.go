// Package trust makes the programs of a sandbox trust its egress proxy: the proxy offers its certificate
// authority, and the sandbox's pod checks that and writes the files. It never takes the proxy's word for
// which authority is right.
package trust

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/altairalabs/omnia-sandboxes/internal/lib/keys"
	"github.com/altairalabs/omnia-sandboxes/internal/protocol/egress/rules"
)

const (
	// Host is the host of the request for the offer. It has one label, so no Connection can name it.
	Host = "egress-proxy"
	// IdlePath is the path of AwaitIdle's request to that host.
	IdlePath = "/idle"
	// LookupPath asks that host about the name in NameParameter. The status is 204 if the name is allowed and exists.
	LookupPath, NameParameter = "/lookup", "name"
	// BundleFile has the trusted certificates as PEM, and JavaFile as a PKCS #12 store without a password.
	BundleFile, JavaFile = "ca-bundle.crt", "ca-bundle.p12"
	// AddedFile has those of them that are not public roots, as PEM.
	AddedFile = "ca-added.crt"
	// AptFile and WgetFile have the settings of apt and wget, because no variable names their certificates.
	AptFile, WgetFile = "apt.conf", "wgetrc"

	// Folder is the folder of the tools image to which its links with the names of Files lead. In a pod without an init
	// container, the image is a read-only volume, and a writable one is mounted there.
	Folder = "trust"

	maxOffer = 2 << 20
	// fetchTimeout is longer than the proxy waits for an unknown source, so that its refusal is seen.
	fetchTimeout = 7 * time.Second
)

// Files returns the names of all files that a sandbox with an egress proxy gets.
func Files() []string { return []string{BundleFile, JavaFile, AddedFile, AptFile, WgetFile} }

// PolicyFolders returns where Chromium, Chrome and Chrome for Testing read their policies, which can add certificates.
func PolicyFolders() []string {
	return []string{"/etc/chromium/policies", "/etc/opt/chrome/policies", "/etc/opt/chrome_for_testing/policies"}
}

// The subfolders of each of the PolicyFolders.
const ManagedPolicies, RecommendedPolicies = "managed", "recommended"

// offer is what a sandbox is to trust beside the public roots.
type offer struct {
	Authority []byte `json:"authority"`
	// Roots are the caBundles of the Connections whose TLS may be passed through, and whose hosts the sandbox verifies
	// itself. The authority signs them.
	Roots     string `json:"roots"`
	Signature []byte `json:"signature"`
}

// digest has a prefix, so that nobody can have a certificate signed by giving it as a caBundle.
func (o *offer) digest() []byte {
	sum := sha256.Sum256([]byte("roots\n" + o.Roots))
	return sum[:]
}

// Serve writes a proxy's offer.
func Serve(w io.Writer, authority *keys.Authority, connections []rules.Connection) (err error) {
	o := offer{Authority: authority.Certificate.Raw}
	for _, c := range connections {
		if c.Passthrough || c.PlainHTTP { // a transparent one may begin to pass through at any time
			o.Roots += c.CABundle + "\n"
		}
	}
	if o.Signature, err = ecdsa.SignASN1(rand.Reader, authority.Key, o.digest()); err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(o)
}

// Fetch gives the certificates that the proxy at host:port offers, if the key of its authority has this fingerprint.
func Fetch(ctx context.Context, proxy, fingerprint string) ([]*x509.Certificate, error) {
	response, err := ask(ctx, "http://"+proxy)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxOffer))
	if err != nil {
		return nil, err
	}
	var o offer
	if json.Unmarshal(text, &o) != nil {
		return nil, fmt.Errorf("%s: %.500s", response.Status, bytes.TrimSpace(text))
	}
	return o.verify(fingerprint)
}

// AwaitIdle returns once the replica of a proxy at host:port allows this pod no host, and has closed its connections.
func AwaitIdle(ctx context.Context, proxy string) error {
	response, err := ask(ctx, "http://"+proxy+IdlePath)
	if err != nil {
		return err
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusNoContent {
		return errors.New(response.Status)
	}
	return nil
}

func ask(ctx context.Context, url string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Host, request.Close = Host, true
	direct := &http.Transport{DialContext: (&net.Dialer{Timeout: time.Second}).DialContext}
	return (&http.Client{Transport: direct, Timeout: fetchTimeout}).Do(request)
}

func (o *offer) verify(fingerprint string) ([]*x509.Certificate, error) {
	authority, err := x509.ParseCertificate(o.Authority)
	if err != nil {
		return nil, err
	}
	key, isECDSA := authority.PublicKey.(*ecdsa.PublicKey)
	if !isECDSA || keys.Fingerprint(key) != fingerprint || authority.CheckSignatureFrom(authority) != nil || !ecdsa.VerifyASN1(key, o.digest(), o.Signature) {
		return nil, errors.New("its certificate authority is not the one that this Sandbox was created with, " +
			"for example because the Secret sandbox-keys was lost: delete the Sandbox")
	}
	out := []*x509.Certificate{authority}
	for block, rest := pem.Decode([]byte(o.Roots)); block != nil; block, rest = pem.Decode(rest) {
		if root, err := x509.ParseCertificate(block.Bytes); err == nil {
			out = append(out, root)
		}
	}
	return out, nil
}

// Write writes these certificates and the public roots to a folder.
func Write(folder string, certificates []*x509.Certificate) error {
	var added []byte
	for _, certificate := range certificates {
		added = append(added, keys.PEM(certificate)...)
	}
	for root := range bundle.Roots() {
		if parsed, err := x509.ParseCertificate(root.Certificate); err == nil && root.Constraint == nil { // a file cannot say that a root is distrusted in part
			certificates = append(certificates, parsed)
		}
	}
	var text []byte
	var entries []pkcs12.TrustStoreEntry
	for i, certificate := range certificates {
		text = append(text, keys.PEM(certificate)...)
		entries = append(entries, pkcs12.TrustStoreEntry{Cert: certificate, FriendlyName: strconv.Itoa(i)})
	}
	store, err := pkcs12.Passwordless.EncodeTrustStoreEntries(entries, "")
	return errors.Join(err, os.WriteFile(filepath.Join(folder, BundleFile), text, 0o644),
		os.WriteFile(filepath.Join(folder, JavaFile), store, 0o644),
		os.WriteFile(filepath.Join(folder, AddedFile), added, 0o644))
}

// ConfigureWget writes WgetFile to folder. It makes wget trust the certificates that the sandbox sees in seenAt.
func ConfigureWget(folder, seenAt string) error {
	settings := "ca_certificate = " + filepath.Join(seenAt, BundleFile) + "\n"
	return os.WriteFile(filepath.Join(folder, WgetFile), []byte(settings), 0o644)
}

// ConfigureApt makes apt trust the certificates that the sandbox sees in the folder seenAt. It appends to AptFile in
// folder, because the tool server has a setting in the same file.
func ConfigureApt(folder, seenAt string) error {
	file, err := os.OpenFile(filepath.Join(folder, AptFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "Acquire::https::CAInfo %q;\n", filepath.Join(seenAt, BundleFile))
	return errors.Join(err, file.Close())
}
