// SPDX-License-Identifier: Apache-2.0
// The codes that this library and its connectors share, for SLUICE_CODES.
#pragma once

#include <sluice/connector/codes.hpp>

namespace sluice {

inline constexpr Code kTapsCodes[] = {
    {"tap.ambiguous_stream", CodeKind::kInvalidInput, "Two selected streams have the same name. Read them with separate connectors."},
    {"tap.cannot_start", CodeKind::kRetry,
     "The program in `command` could not be started. Check its path, its interpreter and `directory`."},
    {"tap.config_changed", CodeKind::kConflict,
     "The program changed its config, perhaps to rotate a token, and the change could not be stored. A restart would lose it."},
    {"tap.deletes_not_copied", CodeKind::kInvalidInput,
     "Rows have vanished from a stream, but stay in the sinks. Set `records`, `sync_modes` or `ignore_deletes`."},
    {"tap.discovery_pending", CodeKind::kRetry,
     "The program's discovery did not end within the time of a check, so its streams were not checked."},
    {"tap.field_omitted", CodeKind::kInvalidInput,
     "A row from a database's log lacked a large value, so the sink may have stored null. Set REPLICA IDENTITY FULL at the origin."},
    {"tap.invalid_output", CodeKind::kRetry,
     "The program wrote something that is not a valid message. The run is repeated from the stored state."},
    {"tap.invalid_state", CodeKind::kGiveUp, "The stored state belongs to another kind of connector. Run `sluice state reset`."},
    {"tap.key_missing", CodeKind::kInvalidInput,
     "Records lack their key fields and were stored without a key. Set `key_fields` for the stream."},
    {"tap.line_too_long", CodeKind::kInvalidInput, "A message or catalog exceeds `max_line_bytes`. Raise it."},
    {"tap.more_warnings", CodeKind::kInvalidInput, "The connector has more warnings than its status can show. The daemon's log has them."},
    {"tap.no_streams", CodeKind::kRetry, "The program offered or read no stream. Check its config, and `catalog_flag` for a Singer tap."},
    {"tap.not_in_catalog", CodeKind::kInvalidInput,
     "A setting names a stream or field that discovery did not find. The connector's action `discover` lists them."},
    {"tap.output_left_open", CodeKind::kInvalidInput,
     "A child outlived the program and was killed, so output may be missing. Wait for the child."},
    {"tap.run_failed", CodeKind::kRetry,
     "The program failed. The message ends with its standard error. The run is repeated from the stored state."},
    {"tap.spends_token", CodeKind::kConflict,
     "The action `discover` cannot store a refresh token that the program rotates, so it did not run the program."},
    {"tap.stream_gone", CodeKind::kInvalidInput, "A stream that matches `select` has left the catalog. Restore it, or narrow `select`."},
    {"tap.timeout", CodeKind::kRetry,
     "The program wrote no record or state for `idle_timeout` and was killed. Raise it if the program is slow."},
    {"tap.too_many_fields", CodeKind::kInvalidInput, "A stream has more fields than a table can have. Set `exclude_fields`."},
    {"tap.unsupported_message", CodeKind::kInvalidInput,
     "The program wrote a kind of message that Sluice cannot store, such as a Singer BATCH. Turn that feature off in its config."},
    {"tap.unsupported_mode", CodeKind::kInvalidInput, "A stream cannot be read as its entries in the settings ask. Correct them."},
};

}  // namespace sluice
