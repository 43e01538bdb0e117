package plugin

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestInit_Work_HasProjectsWithHomes(t *testing.T) {
	class := printedClass(t, "--work")
	assert.Equal(t, "work-shell", class.Name)
	assertYAML(t, "{homePath: /home/sandbox}", class.Spec.Projects)
	assertYAML(t, "[{name: HOME, value: /home/sandbox}]", class.Spec.Env)
	assert.True(t, class.Spec.GatewayOnly)
	_, said := newWorld(t).run("init team --work")
	assert.Contains(t, said, "targetPath: folders/team")
	assert.NotContains(t, said, "SandboxPool")
	assert.NotContains(t, said, "SandboxProject")
}

func TestAllow_API_AllowsOnlyCallsToTheModel(t *testing.T) {
	for flags, want := range map[string]string{
		"anthropic": `{hosts: [api.anthropic.com],
			env: [{name: ANTHROPIC_API_KEY, value: placeholder}, {name: ANTHROPIC_AUTH_TOKEN, value: placeholder}],
			requests: [{methods: [POST], paths: [/v1/messages, /v1/messages/count_tokens]}],
			credentials: [{type: Header, header: X-Api-Key, secretRef: {name: my-agent-anthropic, key: token}}]}`,
		"openai": `{hosts: [api.openai.com], env: [{name: OPENAI_API_KEY, value: placeholder}],
			requests: [{methods: [POST], paths: [/v1/responses, /v1/responses/compact, /v1/chat/completions]},
				{methods: [GET], paths: [/v1/responses], webSocket: true}],
			credentials: [{type: Bearer, secretRef: {name: my-agent-openai, key: token}}]}`,
		"anthropic --api-url https://LLM.example.com:8443/a/": `{hosts: [llm.example.com], port: 8443,
			env: [{name: ANTHROPIC_API_KEY, value: placeholder}, {name: ANTHROPIC_AUTH_TOKEN, value: placeholder},
				{name: ANTHROPIC_BASE_URL, value: "https://LLM.example.com:8443/a"}],
			requests: [{methods: [POST], paths: [/a/v1/messages, /a/v1/messages/count_tokens]}],
			credentials: [{type: Header, header: X-Api-Key, secretRef: {name: my-agent-anthropic, key: token}}]}`,
	} {
		w := withClass(t)
		w.stdin = "s3cret"
		code, said := w.run("allow --api " + flags)
		require.Zero(t, code, said)
		assertYAML(t, strings.ReplaceAll(want, "\t", " "), w.connections()[1].Spec)
	}
}

func TestInit_API_StoresTheKey_AndNeverPrintsIt(t *testing.T) {
	for name, tt := range map[string]struct{ flags, stdin, stored, want string }{
		"a new key":            {"", "s3cret\n", "", "s3cret"},
		"from Windows":         {"", "\ufeffs3cret\r\n", "", "s3cret"},
		"another key":          {"", "s3cret", "old", "s3cret"},
		"no input":             {"", "", "old", "old"},
		"an existing Secret":   {"--api-secret work-openai", "s3cret", "old", "old"},
		"beside another index": {"--allow packages.example.com", "s3cret", "", "s3cret"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.stdin = tt.stdin
			secret := &corev1.Secret{ObjectMeta: named("work-openai")}
			if tt.stored != "" {
				secret.Data = map[string][]byte{"token": []byte(tt.stored)}
				w.others = append(w.others, secret)
			}
			code, said := w.run("init --work --apply --api openai " + tt.flags)
			require.Zero(t, code, said)
			assert.NotContains(t, said+w.calls(), "s3cret")
			for _, c := range w.connections() {
				assert.Equal(t, c.Name == "work-openai", len(c.Spec.Credentials) > 0, "only the API gets the key")
			}
			require.NoError(t, w.objects.Get(t.Context(), client.ObjectKeyFromObject(secret), secret))
			assert.Equal(t, tt.want, string(secret.Data["token"]))
		})
	}
}

func TestInit_WorkOrAPI_BadInput_ChangesNothing(t *testing.T) {
	const api = "--apply --api openai "
	for _, tt := range []struct{ flags, stdin, want string }{
		{"--work --full-root", "", "cannot be combined"},
		{"--api s3cret", "", "anthropic or openai"},
		{"--api-url https://llm.example.com --apply", "", "--api must be"},
		{"--api openai", "s3cret", "needs --apply"},
		{api, " \n", "needs a key"},
		{api, "s3cret\nmore", "only the key"},
		{api, strings.Repeat("s3cret", 3000), "only the key"},
		{api + "--api-secret missing", "", "kubectl create secret"},
		{api + "--allow packages.example.com --secret key", "", "--api-secret"},
		{api + "--api-url llm.example.com", "k", "https://HOST"},
		{api + "--api-url http://llm.example.com", "k", "https://HOST"},
		{api + "--api-url https://me:s3cret@llm.example.com", "k", "https://HOST"},
		{api + "--api-url https://llm.example.com?key=s3cret", "k", "https://HOST"},
		{api + "--api-url https://llm.example.com:99999", "k", "port"},
		{api + "--allow api.openai.com", "k", "api.openai.com"},
	} {
		w := newWorld(t)
		w.stdin = tt.stdin
		code, said := w.run("init " + tt.flags)
		assert.NotZero(t, code, tt.flags)
		assert.Contains(t, said, tt.want, tt.flags)
		assert.NotContains(t, said, "s3cret", tt.flags)
		assert.Empty(t, w.connections(), tt.flags)
	}
}

func TestWork_SomethingIsMissing_TheErrorHasTheRemedy(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", "")
	for line, want := range map[string]string{
		"work -- make":                    "run kubectl sandbox init --work",
		"work --runtime my-agent -- make": "has no sandbox with a targetPath and a class with projects: run kubectl sandbox init --work",
		"work make":                       "write it as: kubectl sandbox work [-- COMMAND]",
		"work --new":                      "name it after --",
		"work --changes all":              "give ask, approve, reject or later",
		"work --keep 1s":                  "at least 2m",
	} {
		code, said := withClass(t).run(line)
		assert.Equal(t, 1, code, line)
		assert.Contains(t, said, want, line)
	}
	for _, folder := range []string{home, "/"} {
		t.Chdir(folder)
		_, said := newWorld(t).run("work -- make")
		assert.Contains(t, said, "run this command in a project's folder")
	}
}
