package object

import (
	"context"
	"iter"
)

// Pager is a Bucket whose listings can continue after an error.
type Pager interface {
	// ListPage returns a part of what List yields. The first part has an empty token.
	ListPage(ctx context.Context, prefix, token string) (Page, error)
}

// Page is a part of a listing.
type Page struct {
	Objects []Info
	Next    string // token of the next part; empty on the last
}

// ListPages implements Bucket.List on a Pager.
func ListPages(ctx context.Context, p Pager, prefix string) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		for token := ""; ; {
			page, err := p.ListPage(ctx, prefix, token)
			if err != nil {
				yield(Info{}, err)
				return
			}
			for _, info := range page.Objects {
				if !yield(info, nil) {
					return
				}
			}
			if page.Next == "" {
				return
			}
			token = page.Next
		}
	}
}
