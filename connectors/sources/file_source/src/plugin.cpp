// SPDX-License-Identifier: Apache-2.0
#include "file_source.hpp"

// Raise the version with kStateVersion: a daemon that refuses a newer state names the plugin version that wrote it.
constexpr sluice::Code kFileSourceCodes[] = {
    {"file.bad_gzip", sluice::CodeKind::kInvalidInput,
     "A gzip or zstd file is incomplete or corrupt. Check it with `gzip -t` or `zstd -t`."},
    {"file.column_ambiguous", sluice::CodeKind::kInvalidInput,
     "A CSV column's dates or numbers have several readings. Set `csv.date_order` or "
     "`csv.decimal_separator`, and load the files again."},
    {"file.column_retyped", sluice::CodeKind::kConflict,
     "A new CSV row has text in a typed column. Check that column at the destination, then run `sluice connector acknowledge`."},
    {"file.compressed", sluice::CodeKind::kInvalidInput,
     "A matching file is compressed and was skipped. Exclude it, set `compression` for gzip and zstd, or load a workbook or ZIP archive "
     "with `sluice copy`."},
    {"file.corrupt_state", sluice::CodeKind::kGiveUp,
     "file_source cannot decode its stored state; `sluice state show` prints it. With a new connector key, all files are read again."},
    {"file.deleted_unread", sluice::CodeKind::kInvalidInput,
     "A file was deleted before it was read, usually by rotation during a pause or with its container, and its unread lines are lost. "
     "Keep rotated files and containers for longer, and run `sluice connector acknowledge`."},
    {"file.docker_driver", sluice::CodeKind::kInvalidInput,
     "A container is not read, because only Docker's logging driver json-file writes a file that file_source can read. Recreate it with "
     "that driver, or add it to `docker.exclude_names`."},
    {"file.line_cut", sluice::CodeKind::kInvalidInput,
     "A line is longer than `max_line_bytes`, and only its start was read. Raise it, and run `sluice connector acknowledge`."},
    {"file.line_too_long", sluice::CodeKind::kRetry, "A line is longer than `max_line_bytes`, and `long_line` is \"stop\" or \"skip\"."},
    {"file.no_match", sluice::CodeKind::kNotFound,
     "A pattern in `paths` matches no file. Check its spelling; files that appear later are read."},
    {"file.partial_line", sluice::CodeKind::kRetry,
     "The last line of a file has no newline yet. It is delivered when the file is rotated or unmodified for `partial_line_wait`. "
     "A one-off job reads it unless the file is still growing, and reports a line that grew afterwards."},
    {"file.polling", sluice::CodeKind::kRetry,
     "inotify is unavailable, so files are scanned once per second. For lower latency, raise the fs.inotify limits."},
    {"file.record_split", sluice::CodeKind::kInvalidInput,
     "A multiline record or container message exceeded `max_line_bytes` or `multiline.max_lines`, and became several records. "
     "Or the first line of a JSON log was read as a document with a list of rows."},
    {"file.sink_output", sluice::CodeKind::kInvalidInput,
     "A matching file is written by a file_sink. Exclude it if that sink reads this source's topic, or the records loop."},
    {"file.too_many_files", sluice::CodeKind::kRetry,
     "More than 30,000 files or 1024 split directories match, and the rest are not read. Narrow `paths`."},
    {"file.unread_archive", sluice::CodeKind::kInvalidInput,
     "A rotated file was compressed before it was read. Set `compression` to read it."},
    {"file.unreadable", sluice::CodeKind::kRetry,
     "A file or directory is not accessible, or a file is binary or corrupt. The text names the cause."},
    {"file.upload", sluice::CodeKind::kRetry, "A matching file has the temporary name of an upload. It is read once it is renamed."},
};

SLUICE_PLUGIN("file_source", SLUICE_SDK_VERSION, sluice::file_source::FileSource);
SLUICE_CODES(kFileSourceCodes);
