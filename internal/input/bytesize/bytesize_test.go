package bytesize

import "testing"

func TestParse(t *testing.T) {
	tests := []struct {
		text string
		want float64
		ok   bool
	}{
		{"0", 0, true},
		{"1048576", 1 << 20, true},
		{"1MiB", 1 << 20, true},
		{"1 mib", 1 << 20, true},
		{"1.5KiB", 1536, true},
		{"10MB", 10_000_000, true},
		{"2kB", 2000, true},
		{"512B", 512, true},
		{"-1", -1, true},
		{"", 0, false},
		{"MiB", 0, false},
		{"1Mi", 1 << 20, true},
		{"1 MiB/s", 0, false},
		{"NaN", 0, false},
		{"1e400", 0, false},
	}
	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			got, err := Parse(tt.text)
			if (err == nil) != tt.ok || tt.ok && got != tt.want {
				t.Errorf("Parse(%q) = %v, %v", tt.text, got, err)
			}
		})
	}
}

func TestFormat(t *testing.T) {
	tests := map[float64]string{
		0: "0 B", 1: "1 B", 1023: "1023 B", 1024: "1 KiB", 1536: "1.5 KiB", 1 << 20: "1 MiB", 10 << 20: "10 MiB",
		10_000_000: "10 MB", 1048577: "1048577 B", 1_234_567_890: "1234567890 B", 5 << 40: "5 TiB", 0.5: "0.5 B", 20_000: "20 kB",
	}
	for v, want := range tests {
		if got := Format(v); got != want {
			t.Errorf("Format(%v) = %q, want %q", v, got, want)
		}
		if back, err := Parse(want); err != nil || back != v {
			t.Errorf("%q is read back as %v, %v", want, back, err)
		}
	}
}

// FuzzSize checks that Parse inverts Format.
func FuzzSize(f *testing.F) {
	f.Add(int64(1 << 20))
	f.Add(int64(1234567))
	f.Fuzz(func(t *testing.T, n int64) {
		v := float64(n)
		if n < 0 || int64(v) != n {
			return
		}
		if back, err := Parse(Format(v)); err != nil || back != v {
			t.Errorf("%v is written as %q and read back as %v, %v", v, Format(v), back, err)
		}
	})
}

func TestApprox(t *testing.T) {
	for v, want := range map[float64]string{0: "0 B", 900: "900 B", 1_047_600: "1.0 MiB", 512 << 10: "512 KiB", 214 << 20: "214 MiB", 2.04 * (1 << 20): "2.0 MiB"} {
		if got := Approx(v); got != want {
			t.Errorf("Approx(%v) = %q, want %q", v, got, want)
		}
	}
}
