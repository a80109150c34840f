package object

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
)

// Probe checks that all four operations work, on a temporary object under probe/.
func Probe(ctx context.Context, b Bucket) error {
	content := rand.Text()
	name := "probe/" + content
	if err := Write(ctx, b, name, []byte(content)); err != nil {
		return err
	}
	return errors.Join(probeGet(ctx, b, name, content), probeList(ctx, b, name), b.Delete(context.WithoutCancel(ctx), name))
}

func probeGet(ctx context.Context, b Bucket, name, content string) error {
	const offset, length = 3, 8
	r, err := b.Get(ctx, name, offset, length)
	if err != nil {
		return err
	}
	defer r.Close()
	got, err := io.ReadAll(r)
	if err == nil && string(got) != content[offset:offset+length] {
		return fmt.Errorf("get %s: the object store returned the wrong bytes for a range", name)
	}
	return err
}

func probeList(ctx context.Context, b Bucket, name string) error {
	for info, err := range b.List(ctx, name) {
		if err != nil || info.Name == name {
			return err
		}
	}
	return fmt.Errorf("list %s: a new object is not listed (the object store must be strongly consistent)", name)
}
