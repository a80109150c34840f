package wire_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/wire"
)

func TestSmallestDecodesInEveryVersion(t *testing.T) {
	for _, a := range message.APIs() {
		for v := a.Min; v <= a.Max; v++ {
			t.Run(fmt.Sprintf("%s/v%d", a.Name, v), func(t *testing.T) {
				request, err := wire.SmallestRequest(a, v)
				if err != nil {
					t.Fatal(err)
				}
				response, err := wire.SmallestResponse(a, v)
				if err != nil {
					t.Fatal(err)
				}
				for _, d := range []*wire.Dump{
					wire.Request(request), wire.Request(request[4:]),
					wire.Response(response, a, v), wire.Response(response[4:], a, v),
				} {
					if d.Err != nil {
						t.Fatalf("%v\n%s", d.Err, text(t, d))
					}
					checkCoverage(t, d)
				}
			})
		}
	}
}

func TestSchema(t *testing.T) {
	for _, name := range []string{"AlterClientQuotas", "Fetch"} {
		t.Run(name, func(t *testing.T) {
			var b bytes.Buffer
			if err := wire.Schema(&b, find(t, name)); err != nil {
				t.Fatal(err)
			}
			golden(t, name+".schema.json", b.Bytes())
		})
	}
	t.Run("all", func(t *testing.T) {
		for _, a := range message.APIs() {
			var b bytes.Buffer
			if err := wire.Schema(&b, a); err != nil || !json.Valid(b.Bytes()) {
				t.Fatalf("%s: %v", a.Name, err)
			}
			if strings.Contains(b.String(), `"about": ""`) {
				t.Fatalf("%s: field has no description:\n%s", a.Name, b.String())
			}
		}
	})
}

func TestJSON(t *testing.T) {
	a := find(t, "49")
	frame, err := wire.SmallestResponse(a, 1)
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := wire.Response(frame, a, 1).JSON(&b); err != nil {
		t.Fatal(err)
	}
	golden(t, "AlterClientQuotas.response.json", b.Bytes())
}

func TestParseHex(t *testing.T) {
	for _, c := range []struct{ text, want, err string }{
		{"0000001f 0031 | 02", "0000001f003102", ""},
		{"0x00, 0xFF\n", "00ff", ""},
		{"00:ff", "00ff", ""},
		{"0g", "", "character 'g' at position 2 is not a hex digit"},
		{"000", "", "odd number of hex digits (3)"},
		{" \n", "", "input contains no hex digits"},
	} {
		t.Run(c.text, func(t *testing.T) {
			b, err := wire.ParseHex(c.text)
			if c.err != "" {
				if err == nil || err.Error() != c.err {
					t.Fatalf("got %v, want %s", err, c.err)
				}
				return
			}
			if err != nil || fmt.Sprintf("%x", b) != c.want {
				t.Fatalf("got %x, %v, want %s", b, err, c.want)
			}
		})
	}
}

func TestUnsupportedAPIOrVersion(t *testing.T) {
	if _, err := wire.Find("Nope"); err == nil || !strings.Contains(err.Error(), `unknown API "Nope" (supported: Produce, Fetch`) {
		t.Error(err)
	}
	a := find(t, "fetch")
	if _, err := wire.SmallestRequest(a, 3); err == nil || err.Error() != "unsupported Fetch version 3 (supported: 4 to 18)" {
		t.Error(err)
	}
	d := wire.Request([]byte{0, 0, 0, 11, 3, 0xe7, 0, 0, 0, 0, 0, 1, 0, 1, 'x'})
	if want := "offset 0x0004, field api_key: API 999 is not supported"; d.Err == nil || d.Err.Error() != want {
		t.Errorf("got %v, want %s", d.Err, want)
	}
}
