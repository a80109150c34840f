package segment

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// bufferRun is a store under FlushAlways, in virtual time.
type bufferRun struct {
	*testing.T
	fs   *vfs.Crash
	s    *Store
	logs []*Log
}

func withBuffers(t *testing.T, partitions int32, test func(*bufferRun), options ...func(*Options)) {
	synctest.Test(t, func(t *testing.T) {
		r := &bufferRun{T: t, fs: vfs.NewCrash("/data")}
		o := alwaysOptions(r.fs)
		o.DiskReserve = 0
		for _, option := range options {
			option(&o)
		}
		r.s = openStore(t, o)
		r.logs = openSynced(t, r.s, partitions, alwaysConfig())
		test(r)
		r.s.work.Wait()
	})
}

// runBudget starts only the goroutine that writes buffers.
func (r *bufferRun) runBudget() { go r.s.bufferBudget.run(r.Context()) }

// onlyInMemory returns the bytes that the logs' files lack.
func (r *bufferRun) onlyInMemory() (bytes int64) {
	for _, l := range r.logs {
		for _, seg := range l.segments() {
			size, err := r.fs.Stat(seg.logPath)
			must(r, err)
			bytes += seg.size.Load() - size
		}
	}
	return bytes
}

func (r *bufferRun) wantAfterRestart(fsys *vfs.Crash, want []string) {
	r.Helper()
	s := openStore(r, alwaysOptions(fsys))
	defer terminate(s)
	l, err := s.Open(r.logs[0].tp, r.logs[0].id, alwaysConfig())
	must(r, err)
	if got := values(r, l, 0); !slices.Equal(got, want) || s.MayHaveLostWrites() {
		r.Errorf("got %d records and lost writes %t, want %d and no loss", len(got), s.MayHaveLostWrites(), len(want))
	}
}

func TestSmallAppendsShareOneWrite(t *testing.T) {
	withBuffers(t, 1, func(r *bufferRun) {
		before := len(r.fs.Calls())
		for range 200 {
			commitAll(r.T, r.logs, strings.Repeat("x", 1000))
		}
		writes := 0
		for _, call := range r.fs.Calls()[before:] {
			if strings.HasPrefix(call, "write orders-0/") {
				writes++
			}
		}
		if got := r.onlyInMemory(); writes != 3 || got == 0 {
			r.Errorf("got %d writes of the segment and %d buffered bytes, want 3 and some", writes, got)
		}
		r.wantAfterRestart(r.fs.AfterKill(), values(r, r.logs[0], 0))
	})
}

// sendfileWriter takes ranges from a file's descriptor, which sees no buffer.
type sendfileWriter struct {
	bytes.Buffer
	file vfs.File
	sent int64
}

func (w *sendfileWriter) SendFile(_ uintptr, pos, size int64) (int64, error) {
	data := make([]byte, size)
	n, err := w.file.ReadAt(data, pos)
	w.sent += int64(n)
	w.Write(data[:n])
	return int64(n), err
}

func TestSendfileIsFollowedByTheBufferedBatches(t *testing.T) {
	o := testOptions(vfs.OS(), t.TempDir())
	o.FlushAlways = true
	s := openStore(t, o)
	defer stop(t, s)
	logs := openSynced(t, s, 1, alwaysConfig())
	for range 100 {
		commitAll(t, logs, strings.Repeat("x", 1000))
	}
	seg := logs[0].segments()[0]
	slice, err := logs[0].Read(t.Context(), storage.Read{MaxBytes: 1 << 20})
	must(t, err)
	defer slice.Records.Release()
	file, err := o.FS.Open(seg.logPath)
	must(t, err)
	defer file.Close()
	w := &sendfileWriter{file: file}
	_, err = slice.Records.WriteTo(w)
	must(t, err)
	inFile := seg.fileSize()
	syncFiles(t, logs[0])
	want, err := vfs.ReadAll(file, seg.logPath, 1<<20)
	must(t, err)
	if !bytes.Equal(w.Bytes(), want) || w.sent != inFile || inFile == int64(len(want)) {
		t.Errorf("got %d bytes, %d of them by sendfile; want %d and %d", w.Len(), w.sent, len(want), inFile)
	}
}

func TestFileGetsTheBufferBeforeAnythingElseNeedsIt(t *testing.T) {
	for name, step := range map[string]func(*bufferRun){
		"a large append": func(r *bufferRun) { appendToAll(r.T, r.logs, strings.Repeat("x", maxCopyBytes)) },
		"a release":      func(r *bufferRun) { r.s.releaseWAL() },
		"a stop":         func(r *bufferRun) { stop(r, r.s) },
		"a second":       func(r *bufferRun) { r.runBudget(); time.Sleep(bufferTime + time.Millisecond) },
		"a roll": func(r *bufferRun) {
			r.logs[0].mu.Lock()
			defer r.logs[0].mu.Unlock()
			_, err := r.logs[0].roll(noon)
			must(r, err)
		},
		"a backup": func(r *bufferRun) {
			resume, err := r.s.WriteThrough()
			must(r, err)
			defer resume()
			if r.onlyInMemory() > 0 {
				r.Error("the files are not complete at the cut")
			}
			commitAll(r.T, r.logs, "during the backup")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withBuffers(t, 1, func(r *bufferRun) {
				commitAll(r.T, r.logs, "buffered")
				if r.onlyInMemory() == 0 {
					r.Fatal("nothing is buffered")
				}
				step(r)
				data, err := vfs.ReadFile(r.fs, r.logs[0].segments()[0].logPath, 1<<20)
				must(r, err)
				if got := r.onlyInMemory(); got != 0 || !bytes.Contains(data, []byte("buffered")) {
					r.Errorf("the file lacks %d bytes, or the buffered record", got)
				}
			})
		})
	}
}

func TestNothingIsDelayedUnlessAKillCanBeRepaired(t *testing.T) {
	withBuffers(t, 1, func(r *bufferRun) {
		commitAll(r.T, r.logs, "with log.flush=interval for the broker")
		if got := r.onlyInMemory(); got != 0 {
			r.Errorf("%d bytes are only in memory", got)
		}
	}, func(o *Options) { o.FlushAlways = false })
}

func TestFullDiskKeepsTheBufferAndItsCopies(t *testing.T) {
	withBuffers(t, 2, func(r *bufferRun) {
		l := r.logs[0]
		commitAll(r.T, r.logs, "acknowledged")
		want := values(r, l, 0)
		failCalls(r.fs, "write orders-0/", vfs.ErrFull)
		r.s.releaseWAL()
		r.s.checkFiles()
		if _, err := l.Append(batch(1, 0, "rejected"), noon); !errors.Is(err, vfs.ErrFull) {
			r.Errorf("append: got %v, want %v", err, vfs.ErrFull)
		}
		commitAll(r.T, r.logs[1:], "another log")
		if got := values(r, l, 0); !slices.Equal(got, want) || r.s.OfflineLogs() > 0 { // a full disk has its own alert
			r.Errorf("got %q and %d offline logs, want %q and none", got, r.s.OfflineLogs(), want)
		}
		r.wantAfterRestart(r.fs.AfterPowerCut(0), want)
		if resume, err := r.s.WriteThrough(); err == nil {
			r.Error("a backup would lack the buffered record")
		} else {
			resume()
		}
		r.fs.Fail(nil)
		commitAll(r.T, r.logs, "later")
		r.s.releaseWAL()
		r.wantAfterRestart(r.fs.AfterPowerCut(0), append(want, "later"))
	})
}

func TestUnwritableFileTakesTheWALFromNoOtherLog(t *testing.T) {
	withBuffers(t, 2, func(r *bufferRun) {
		commitAll(r.T, r.logs[:1], "acknowledged")
		want := values(r, r.logs[0], 0)
		failCalls(r.fs, "write orders-0/", errInjected)
		r.s.bufferBudget.writeOld()
		wantOfflineLogs(r.T, r.s, "after the write of the buffer", 1)
		const commits = 1000 // they fill the WAL twice
		own := 0
		for range commits {
			calls := syncCalls(r.fs, func() { commitAll(r.T, r.logs[1:], severalBlocks) })
			if !slices.Contains(calls, "sync wal") {
				own++
			}
			synctest.Wait()
		}
		if own > 0 || r.s.OfflineLogs() != 1 {
			r.Errorf("got %d of %d commits without the WAL and %d offline logs, want 0 and 1", own, commits, r.s.OfflineLogs())
		}
		if _, err := r.logs[0].Append(batch(1, 0, "rejected"), noon); !errors.Is(err, errInjected) {
			r.Errorf("append: got %v, want %v", err, errInjected)
		}
		if resume, err := r.s.WriteThrough(); err == nil {
			r.Error("a backup would lack the buffered record")
		} else {
			resume()
		}
		r.wantAfterRestart(r.fs.AfterPowerCut(0), want)
	}, func(o *Options) { o.WALBytes = 8 << 20 })
}

func TestBackupHasWhatWasAcknowledgedDuringAFailedSync(t *testing.T) {
	for _, writeErr := range []error{nil, errInjected} {
		synctest.Test(t, func(t *testing.T) {
			c := vfs.NewCrash("/data")
			fsys := &hookFS{FS: c}
			r := &bufferRun{T: t, fs: c, s: openStore(t, alwaysOptions(fsys))}
			r.logs = openSynced(t, r.s, 1, alwaysConfig())
			commitAll(t, r.logs, "before the sync")
			failCalls(c, "sync orders-0/", syscall.ENOSPC)
			fsys.set(func(op, name string) {
				if op == "sync" && strings.HasSuffix(name, logSuffix) {
					commitAll(t, r.logs, "during the sync")
				}
			})
			if err := r.logs[0].sync(true); err == nil || r.onlyInMemory() == 0 {
				t.Fatalf("got %v and %d buffered bytes, want a failed sync and some", err, r.onlyInMemory())
			}
			failCalls(c, "write orders-0/", writeErr)

			resume, err := r.s.WriteThrough()
			defer resume()
			if lacking := r.onlyInMemory(); !errors.Is(err, writeErr) || err == nil && lacking > 0 {
				t.Errorf("got %v, and the file lacks %d bytes; want %v", err, lacking, writeErr)
			}
			r.wantAfterRestart(c.AfterKill(), []string{"first", "before the sync", "during the sync"})
		})
	}
}

func TestBackupSkipsAFileThatAnotherProgramHasEmptied(t *testing.T) {
	withBuffers(t, 2, func(r *bufferRun) {
		commitAll(r.T, r.logs, "buffered")
		name := r.logs[0].last().logPath
		file, err := r.fs.OpenWrite(name)
		must(r, err)
		defer file.Close()
		must(r, file.Truncate(0))
		r.s.checkFiles()

		resume, err := r.s.WriteThrough()
		defer resume()
		must(r, err)
		size, err := file.Size()
		must(r, err)
		if other := r.logs[1].last(); size > 0 || other.fileSize() < other.size.Load() {
			r.Errorf("got %d bytes in the emptied file, and %d of the other log's %d", size, other.fileSize(), other.size.Load())
		}
	})
}

func TestBuffersOutliveAVolumeThatAnotherProgramHasFilled(t *testing.T) {
	for name, end := range map[string]func(*bufferRun){
		"kill": func(*bufferRun) {},
		"stop": func(r *bufferRun) { stop(r, r.s) },
		"a change of the metadata, and a kill": func(r *bufferRun) {
			must(r, r.s.spare.lend(func() error { return vfs.WriteFile(r.fs, "/data/change", []byte("x")) }))
			r.fs.Fill()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withBuffers(t, 150, func(r *bufferRun) {
				commitAll(r.T, r.logs, strings.Repeat("x", 60_000))
				want := values(r, r.logs[0], 0)
				if got := r.onlyInMemory(); got <= spareStep {
					r.Fatalf("the buffers have %d bytes, want more than the first step of the spare file", got)
				}
				r.fs.Fill()
				end(r)
				r.wantInAllLogs(withoutAnySpace(r, r.fs.AfterKill()), want)
			})
		})
	}
}

// The other program takes whatever is free at the crash.
func TestCrashWhileBuffersFindNoSpaceLosesNothing(t *testing.T) {
	for calls := range 12 {
		withBuffers(t, 20, func(r *bufferRun) {
			commitAll(r.T, r.logs, strings.Repeat("x", 60_000))
			want := values(r, r.logs[0], 0)
			r.fs.Fill()
			r.fs.CutAt(len(r.fs.Calls())+1+calls, 0)
			r.s.bufferBudget.writeOld()
			after := r.fs.AfterKill()
			after.Fill()
			r.wantInAllLogs(after, want)
		})
	}
}

func TestBuffersLeaveSpaceForTheMetadata(t *testing.T) {
	withBuffers(t, 150, func(r *bufferRun) {
		commitAll(r.T, r.logs, strings.Repeat("x", 60_000))
		r.fs.Fill()
		r.s.bufferBudget.writeOld()
		r.fs.Fill()
		must(r, r.s.spare.lend(func() error { return vfs.WriteFile(r.fs, "/data/change", make([]byte, 4*maxCopyBytes)) }))
	})
}

// wantInAllLogs opens a store on fsys, and checks the records of each log.
func (r *bufferRun) wantInAllLogs(fsys vfs.FS, want []string) {
	s := openStore(r, alwaysOptions(fsys))
	defer terminate(s)
	for _, old := range r.logs {
		l, err := s.Open(old.tp, old.id, alwaysConfig())
		must(r, err)
		if _, err := l.Epochs(); err != nil || !slices.Equal(values(r, l, 0), want) {
			r.Fatalf("%v lacks records: %v", old.tp, err)
		}
	}
}

func TestLargestBuffersAreWrittenFirst(t *testing.T) {
	const budget = 1 << 20
	withBuffers(t, 100, func(r *bufferRun) {
		r.s.bufferBudget.limit = budget
		r.runBudget()
		quiet, busy := r.logs[:50], r.logs[50:]
		commitAll(r.T, quiet, "small")
		for _, l := range busy {
			commitAll(r.T, []*Log{l}, strings.Repeat("x", 30_000))
			synctest.Wait()
			if got := r.s.bufferBudget.used(); got > budget*3/4 {
				r.Fatalf("the buffers have %d bytes", got)
			}
		}
		for _, l := range quiet {
			if seg := l.last(); seg.fileSize() == seg.size.Load() {
				r.Fatalf("the small buffer of %v was written", l.tp)
			}
		}
		time.Sleep(2 * bufferTime)
		if got := r.s.bufferBudget.used(); got != 0 {
			r.Errorf("idle logs hold %d bytes", got)
		}
	})
}

func TestBuffersStayWithinTheirMemoryWhileTheDiskHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := vfs.NewCrash("/data")
		fsys := &hookFS{FS: c}
		o := alwaysOptions(fsys)
		o.MaxUnwrittenBytes = 16 << 20
		s := openStore(t, o)
		logs := openTopicOf(t, s, limitedLedger(), "orders", 100, alwaysConfig())
		fsys.set(slowSyncs(time.Minute))
		for range 3 {
			appendToAll(t, logs, strings.Repeat("x", 20_000))
		}
		if got := s.bufferBudget.used(); got == 0 || got > 4<<20 {
			t.Errorf("the buffers have %d bytes, want up to 4 MiB", got)
		}
		commitAll(t, logs, "last")
		s.work.Wait()
		if ends := endsAfterPowerCut(t, c, 100); slices.Min(ends) != 4 {
			t.Errorf("got the ends %v, want 4", ends)
		}
		for _, l := range logs {
			must(t, s.Delete(l.tp, l.id))
		}
		if got := s.bufferBudget.used(); got != 0 {
			t.Errorf("deleted logs hold %d bytes", got)
		}
	})
}

func TestBufferedLogsNeedFewDescriptors(t *testing.T) {
	withBuffers(t, 300, func(r *bufferRun) {
		r.runBudget()
		r.s.files.trim()
		for range 3 {
			commitAll(r.T, r.logs, "buffered")
			time.Sleep(bufferTime)
		}
		if n := r.s.files.n.Load(); n > 16 {
			r.Errorf("%d files are open, want up to 16", n)
		}
		r.s.releaseWAL()
		if n := r.s.files.n.Load(); n > 17 || r.onlyInMemory() > 0 {
			r.Errorf("after a release, %d files are open and lack %d bytes", n, r.onlyInMemory())
		}
	}, func(o *Options) { o.MaxOpenSegments, o.OpenSegmentsHardLimit = 16, 64 })
}

// Linux may report a failed write only to a descriptor that was open at the time.
func TestFileStaysOpenFromItsBuffersWriteToItsSync(t *testing.T) {
	withBuffers(t, 1, func(r *bufferRun) {
		r.runBudget()
		commitAll(r.T, r.logs, "buffered")
		seg := r.logs[0].last()
		if !seg.closeIdle() {
			r.Error("the file cannot be closed, although it has got no write")
		}
		time.Sleep(2 * bufferTime)
		if r.onlyInMemory() > 0 || seg.closeIdle() {
			r.Errorf("the file lacks %d bytes, or was closed before its sync", r.onlyInMemory())
		}
		r.s.releaseWAL()
		if !seg.closeIdle() {
			r.Error("the file cannot be closed after its sync")
		}
	})
}

func TestBufferedLogsDoNotHideThoseThatHoldDescriptors(t *testing.T) {
	withBuffers(t, 300, func(r *bufferRun) {
		commitAll(r.T, r.logs[:200], "buffered")
		r.s.files.trim()
		c := alwaysConfig()
		c.Flush = storage.FlushInterval
		for _, l := range r.logs[200:] {
			l.Configure(c)
		}
		appendToAll(r.T, r.logs[200:], "written at once")
		if n := r.s.files.n.Load(); n > 33 {
			r.Errorf("%d files are open, want up to 33", n)
		}
	}, func(o *Options) { o.MaxOpenSegments, o.OpenSegmentsHardLimit = 16, 32 })
}

// A record without a timestamp is as old as its file, whose last write may come much later.
func TestAgeOfASegmentIsThatOfItsLastAppend(t *testing.T) {
	withBuffers(t, 1, func(r *bufferRun) {
		time.Sleep(time.Hour)
		commitAll(r.T, r.logs, "buffered")
		appended := time.Now()
		for range 2 {
			if got, err := r.logs[0].last().modTime(); err != nil || !got.Equal(appended) {
				r.Errorf("got %v and %v, want %v", got, err, appended)
			}
			time.Sleep(time.Minute)
			must(r, r.logs[0].Sync(context.Background()))
			r.s.releaseWAL()
		}
	})
}

// drainBuffers gives the files, unsynced, what the logs have buffered.
func drainBuffers(t *testing.T, s *Store) {
	t.Helper()
	resume, err := s.WriteThrough()
	resume()
	must(t, err)
}
