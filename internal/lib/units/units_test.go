package units

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestParseDuration_Mistyped_SuggestsWhatWasMeant(t *testing.T) {
	for text, want := range map[string]string{
		"1d": "did you mean 24h?", "1.5 days": "did you mean 36h?", "2w": "did you mean 336h?", "1d12h": "did you mean 36h?",
		"30min": "did you mean 30m?", "30 Minutes": "did you mean 30m?", "1H": "did you mean 1h?", "PT1H30M": "did you mean 1h30m?",
		"90 secs": "did you mean 1m30s?", "10 s": "did you mean 10s?", "30": "did you mean 30s, 30m or 30h?",
		"": "such as 30m", "soon": "such as 30m", "5 ms": "such as 30m", "99999999999d": "such as 30m",
	} {
		_, err := ParseDuration(text)
		assert.ErrorContains(t, err, want, text)
	}
}

func TestParseSize_Mistyped_SuggestsWhatWasMeant(t *testing.T) {
	for text, want := range map[string]string{
		"512MB": "did you mean 512Mi?", "512mi": "did you mean 512Mi?", "2 GiB": "did you mean 2Gi?", "2g": "did you mean 2Gi?",
		"1,5Gi": "did you mean 1.5Gi?", "512m": "thousandths of a byte: did you mean 512Mi?", "2048m": "did you mean 2048Mi?",
		"512": "means bytes: did you mean 512Mi?", "2": "means bytes: did you mean 2Gi?", "512Ki": "at least 1Mi", "-1": "at least 1Mi",
		"lots": "such as 512Mi", "1e-999999999": "such as 512Mi", "1e+0999999999": "such as 512Mi",
	} {
		_, err := ParseSize(text, resource.MustParse("1Mi"))
		assert.ErrorContains(t, err, want, text)
	}
	for _, text := range []string{"1Mi", "0.1Gi", "512M", "1e9", "536870912"} {
		_, err := ParseSize(text, resource.MustParse("1Mi"))
		assert.NoError(t, err, text)
	}
}

func TestCPU_Mistyped_SuggestsWhatWasMeant(t *testing.T) {
	for text, want := range map[string]string{"2 cores": "2?", "500mCPU": "500m?", "0,5": "0.5?", "1vCPU": "1?", "half": "such as 2 or 500m"} {
		_, err := ParseQuantity(text, true)
		assert.ErrorContains(t, err, want, text)
	}
	for text, want := range map[string]string{"500M": "mean 500m?", "500Mi": "mean 500m?", "2Gi": "mean 2?"} {
		assert.ErrorContains(t, CheckCPU(resource.MustParse(text)), want, text)
	}
	assert.NoError(t, CheckCPU(resource.MustParse("448")))
}

func TestCheckJSON_NamesEachField_AndIgnoresTheRest(t *testing.T) {
	type Inline struct {
		TTL *metav1.Duration `json:"ttl"`
	}
	type spec struct {
		Inline    `json:",inline"`
		Name      string                        `json:"name"`
		Resources []corev1.ResourceRequirements `json:"resources"`
	}
	check := func(document string) string {
		return fmt.Sprint(CheckJSON([]byte(document), reflect.TypeFor[spec](), nil))
	}
	assert.Equal(t, `[ttl: Invalid value: "30": needs a unit: did you mean 30s, 30m or 30h? `+
		`resources[1].limits[cpu]: Invalid value: "2 cores": must be a number of CPUs: did you mean 2?]`,
		check(`{"ttl":30,"resources":[{},{"limits":{"cpu":"2 cores","memory":1e9}}]}`))
	assert.Contains(t, check(`{"ttl":0}`), "did you mean 0s?")
	for _, document := range []string{`{"ttl":null,"name":5}`, `{"resources":[{"limits":{"$patch":"replace","cpu":null}}]}`, `{"resources":7}`, `{`} {
		assert.Equal(t, "[]", check(document), document)
	}
}

func TestFormatSize(t *testing.T) {
	for bytes, want := range map[int64]string{0: "0 B", 1023: "1023 B", 1536: "1.5 KiB", 5 << 30: "5.0 GiB", 2 << 50: "2048.0 TiB"} {
		assert.Equal(t, want, FormatSize(bytes))
	}
}
