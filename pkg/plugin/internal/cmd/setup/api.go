package setup

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/term"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/altairalabs/omnia-sandboxes/apis/sandbox/v1alpha1"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/cluster"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/edit"
	"github.com/altairalabs/omnia-sandboxes/pkg/plugin/internal/terminal"
)

const (
	// placeholder is what a sandbox has in place of the key.
	placeholder  = "placeholder"
	maxKeyLength = 16 << 10
)

//go:embed apis.yaml
var presetsFile []byte

// preset describes the API of a language model.
type preset struct {
	URL, URLVariable, Header string
	KeyVariables             []string
	Requests                 []v1alpha1.RequestRule
}

func presets() (all map[string]preset) {
	utilruntime.Must(yaml.UnmarshalStrict(presetsFile, &all))
	return all
}

func presetNames() string { return strings.Join(slices.Sorted(maps.Keys(presets())), " or ") }

// modelAPI is what allow and init are told about a model's API.
type modelAPI struct{ name, url, secret string }

func (m *modelAPI) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&m.name, "api", "", "Allow calls to a model's `API`, which is "+presetNames()+". The proxy adds "+
		"the key, which this command reads from standard input. With no input, it keeps the key that it has stored")
	flags.StringVar(&m.url, "api-url", "", "The base `URL` of a gateway that takes the place of that API")
	flags.StringVar(&m.secret, "api-secret", "",
		"Use the API's key in the Secret `NAME[:KEY]`, instead of reading one. The default key is token")
}

// check does not quote the name, which could be a key that was given by mistake.
func (m *modelAPI) check() error {
	if _, known := presets()[m.name]; !known && *m != (modelAPI{}) {
		return fmt.Errorf("--api must be %s. Give the key on standard input, or name its Secret with --api-secret",
			presetNames())
	}
	return nil
}

func (m *modelAPI) secretRef(runtime string) v1alpha1.SecretKeyReference {
	name, key, _ := strings.Cut(cmp.Or(m.secret, runtime+"-"+m.name), ":")
	return v1alpha1.SecretKeyReference{Name: name, Key: cmp.Or(key, "token")}
}

func (m *modelAPI) spec(runtime string) (spec v1alpha1.ConnectionSpec, _ error) {
	p := presets()[m.name]
	address := strings.TrimRight(cmp.Or(m.url, p.URL), "/")
	base, err := url.Parse(address)
	if err != nil || base.Host == "" || address != "https://"+base.Host+base.Path {
		return spec, errors.New("--api-url must have the form https://HOST[:PORT][/PATH], such as https://llm.example.com/v1")
	}
	port, err := strconv.ParseUint(cmp.Or(base.Port(), "0"), 10, 16) // zero means the default
	if err != nil {
		return spec, errors.New("--api-url has a port above 65535: correct it")
	}
	spec.Hosts = []string{strings.ToLower(base.Hostname())}
	spec.Port = int32(port)
	spec.Requests = p.Requests
	for _, rule := range spec.Requests {
		for i := range rule.Paths {
			rule.Paths[i] = base.Path + rule.Paths[i]
		}
	}
	credential := v1alpha1.Credential{Type: v1alpha1.CredentialBearer, Header: p.Header, SecretRef: m.secretRef(runtime)}
	if p.Header != "" {
		credential.Type = v1alpha1.CredentialHeader
	}
	spec.Credentials = []v1alpha1.Credential{credential}
	for _, name := range p.KeyVariables {
		spec.Env = append(spec.Env, v1alpha1.EnvVar{Name: name, Value: placeholder})
	}
	if m.url != "" {
		spec.Env = append(spec.Env, v1alpha1.EnvVar{Name: p.URLVariable, Value: address})
	}
	return spec, nil
}

// keyChanges returns the change that stores the key; none if the Secret has one and no other is given.
func (m *modelAPI) keyChanges(ctx context.Context, c *cluster.Client, streams genericiooptions.IOStreams,
	runtime string) (_ []edit.Change, err error) {
	if m.name == "" {
		return nil, nil
	}
	ref := m.secretRef(runtime)
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: ref.Name}}
	missing := c.Get(ctx, ref.Name, secret)
	if client.IgnoreNotFound(missing) != nil {
		return nil, missing
	}
	var key []byte
	if m.secret == "" {
		if key, err = readKey(ctx, streams); err != nil {
			return nil, err
		}
	}
	switch {
	case len(key) == 0 && len(secret.Data[ref.Key]) > 0:
		return nil, nil
	case len(key) == 0 && m.secret != "":
		return nil, fmt.Errorf("--api-secret names no key of a Secret in namespace %s: create one with kubectl create "+
			"secret generic NAME --from-file=token=FILE, or leave the flag out and give the key on standard input", c.Namespace)
	case len(key) == 0:
		return nil, errors.New("--api needs a key: give it on standard input, or name its Secret with --api-secret")
	}
	store := edit.Change{Object: secret, Done: "Secret " + ref.Name + " has the key"}
	if !apierrors.IsNotFound(missing) {
		store.Patch = client.MergeFromWithOptions(secret.DeepCopy(), client.MergeFromWithOptimisticLock{})
	}
	if secret.Data == nil {
		secret.Data = map[string][]byte{}
	}
	secret.Data[ref.Key] = key
	return []edit.Change{store}, nil
}

func readKey(ctx context.Context, streams genericiooptions.IOStreams) (key []byte, err error) {
	read := func() ([]byte, error) { return io.ReadAll(io.LimitReader(streams.In, maxKeyLength+1)) }
	if terminal.Width(streams.In) >= 0 {
		keyboard := int(streams.In.(*os.File).Fd())
		if state, err := term.GetState(keyboard); err == nil {
			defer func() { _ = term.Restore(keyboard, state) }() // after Ctrl-C, the read has not done so
		}
		fmt.Fprint(streams.ErrOut, "API key: ")
		defer fmt.Fprintln(streams.ErrOut)
		read = func() ([]byte, error) { return term.ReadPassword(keyboard) }
	}
	if key, err = interruptibly(ctx, read); err != nil {
		return nil, err
	}
	isTooLong := len(key) > maxKeyLength
	key = bytes.TrimSpace(bytes.TrimPrefix(key, []byte("\ufeff")))
	if isTooLong || bytes.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, errors.New("standard input must have only the key: one word of at most 16 KiB of ASCII")
	}
	return key, nil
}

func interruptibly(ctx context.Context, read func() ([]byte, error)) ([]byte, error) {
	var data []byte
	done := make(chan error, 1)
	go func() {
		var err error
		data, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return data, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
