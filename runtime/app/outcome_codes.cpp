// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/outcome_codes.hpp"

#include <array>

namespace sluice::app {

std::span<const ErrorInfo> outcome_codes() {
  using enum ErrorKind;
  static constexpr auto kTable = std::to_array<ErrorInfo>({
      // The pipeline.
      {"config.rejected", kInvalidInput, "The connector file is invalid; the message gives the line. Fix it and run `sluice reload`."},
      {"pipeline.all_partitions_refused", kRetry, "All of the sink's partitions are offline. `sluice topic describe` shows why."},
      {"pipeline.dead_letter_ratio", kGiveUp,
       "The connector stopped because its dead-letter rate exceeded `failure.dead_letter.max_ratio`. Fix the cause of the last error, then "
       "run `sluice connector restart` and `sluice dlq retry`."},
      {"pipeline.had_splits", kInvalidInput,
       "The source has stored positions per split but now runs without splits, so it would resume from an outdated position. Restore its "
       "previous configuration or use a new connector key."},
      {"pipeline.newer_state", kGiveUp,
       "The source's state in the log was written by a newer version of the plugin. Install that version again."},
      {"pipeline.no_matching_topic", kRetry, "No topic matches the sink's topic_pattern. The sink starts when one is created."},
      {"pipeline.one_worker_only", kInvalidInput, "This connector supports only one worker. Remove `workers` from its file."},
      {"pipeline.position_beyond_log", kConflict,
       "The offset stored in the sink's back end is past the end of the log, usually because the data directory was rolled back. The sink "
       "stays stopped. Stop the daemon and run `sluice restore --in-place`."},
      {"pipeline.position_went_back", kConflict,
       "The offset stored in the sink's back end is below the committed offset, so the back end has lost records. Restore its data, or "
       "deliver them again with `sluice connector seek`."},
      {"pipeline.positions_complete_later", kGiveUp,
       "The sink both completes writes asynchronously and stores its own offsets, which is not supported. Report it to the plugin's "
       "author."},
      {"pipeline.positions_need_order", kInvalidInput,
       "The sink stores one offset per partition and needs records in order. Set ordering = \"partition\"."},
      {"pipeline.unordered_sink", kInvalidInput,
       "The sink does not keep the order that `ordering` asks for: set ordering = \"none\", or use another sink."},
      {"plugin.cancelled", kGiveUp, "The plugin call was cancelled because the connector is stopping."},
      {"plugin.contract", kGiveUp,
       "The plugin violated the plugin API, so the result of the call was discarded. Report the message to its author."},
      {"plugin.no_reason", kGiveUp, "A call of the plugin failed and gave no reason. Report it to its author."},
      {"plugin.poll_turned_away", kRetry,
       "An isolated source returned more data in one poll than the log accepts at once. The records are polled again."},
      {"plugin.process_ended", kRetry,
       "The plugin process crashed, exited or was killed, and is restarted. The message includes its last output."},
      {"plugin.process_hung", kRetry, "A plugin call exceeded `process.call_timeout`. The plugin process was killed and is restarted."},
      {"plugin.threw", kGiveUp, "An exception escaped from the plugin. Report it to the plugin's author."},
      {"record.invalid_json", kInvalidInput,
       "The connector needs a JSON payload, and this payload is not valid JSON. The record is handled by `failure.record`."},
      {"record.header", kInvalidInput,
       "A source record's headers exceed the limits. The record is handled by `failure.record`; other records are unaffected."},
      {"record.too_large", kInvalidInput,
       "A source record exceeds `max_record_bytes`. It is handled by `failure.record`; other records are unaffected."},
      // The SDK, so any connector.
      {"cancelled", kGiveUp, "The operation was cancelled because the connector is stopping."},
      {"host.contract", kGiveUp,
       "The host violated the plugin API. Report this as a bug in Sluice, or in the program that loaded the plugin."},
      {"http.no_answer", kRetry,
       "The request was sent but no response arrived. Unless it is idempotent, its retry is counted as a possible duplicate."},
      {"http.not_sent", kRetry, "The connection failed. The message says whether DNS, TCP or TLS was the cause."},
      {"http.nothing", kGiveUp, "The connector waited for a request that it had not made. Report it to its author."},
      {"http.setup", kRetry, "libcurl could not be set up: the process is out of memory or file descriptors."},
      {"http.status", kRetry, "The back end returned an HTTP error status. The status determines whether the request is retried."},
      {"http.too_many", kGiveUp,
       "The connector exceeded its HTTP client's limit of concurrent requests. Report it to the plugin's author."},
      {"plugin.empty", kGiveUp, "The plugin library exports no connector."},
      {"plugin.exception", kGiveUp, "The connector threw an unexpected exception. Report the message to the plugin's author."},
      {"push_source.state", kGiveUp, "A stateless source found state stored under its key by another source. Use a new connector key."},
      {"sdk.binding", kGiveUp, "The plugin declares its configuration keys incorrectly. Report it to the plugin's author."},
      {"source.invalid_record", kGiveUp,
       "The source emitted a record for a topic or partition that is not configured. Compare `[[streams]]` with the plugin's README."},
      {"source.needs_splits", kGiveUp, "The source needs splits, which this version of Sluice does not support. Upgrade Sluice."},
      {"source.split", kGiveUp, "The source reported an invalid split name or too many splits. Divide the input among several connectors."},
      {"source.state_too_large", kGiveUp, "The source's state exceeds the size limit. Divide the input among several connectors."},
      {"source.state_version", kGiveUp,
       "The source cannot read the state that another version of it has stored. Install that version again."},
      // The connectors that come with Sluice.
      {"file.corrupt_state", kGiveUp,
       "file_source cannot decode its stored state; `sluice state show` prints it. With a new connector key, all files are read again."},
      {"file.directory", kRetry,
       "file_sink cannot write to the directory of `path`. Check that it exists and is writable. Under systemd, add it to ReadWritePaths= "
       "and note that PrivateTmp= hides /tmp."},
      {"file.io", kRetry, "Reading or writing a file failed; the text names it and the reason."},
      {"file.line_too_long", kRetry, "A line is longer than `max_line_bytes`, and `long_line` is \"stop\"."},
      {"file.mismatch", kConflict,
       "The output file does not match file_sink's position file, or belongs to another data directory. The message gives the difference."},
      {"file.no_payload", kInvalidInput, "A record without payload cannot be written in this format."},
      {"file.no_match", kNotFound, "A pattern in `paths` matches no file. Check its spelling; files that appear later are read."},
      {"file.unreadable", kRetry, "A file or directory cannot be read and is retried every second. Give the daemon's user read access."},
      {"file.partial_line", kRetry,
       "The last line of a file has no newline yet. It is delivered when the file is rotated or unmodified for `partial_line_wait`."},
      {"file.compressed", kInvalidInput,
       "A matching file is compressed and was skipped. Exclude it, decompress it, or enable reading of gzip files."},
      {"file.bad_gzip", kInvalidInput, "A gzip file is incomplete or corrupt. Check it with `gzip -t`."},
      {"file.sink_output", kInvalidInput,
       "A matching file is written by a file_sink. Exclude it if that sink reads this source's topic, or the records loop."},
      {"file.polling", kRetry,
       "inotify is unavailable, so files are scanned once per second. For lower latency, raise the fs.inotify limits."},
      {"webhook.rejected", kInvalidInput,
       "webhook_source rejected a request. The message gives the reason; check the sender's configuration."},
      {"webhook.tls", kInvalidInput,
       "webhook_source cannot load its TLS certificate or key. Check that the files are readable PEM and belong together."},
      {"file.no_space", kRetry, "The output file system is full. No records are lost; the sink resumes when space is available."},
      {"file.too_many_files", kRetry, "More than 30,000 files or 1024 split directories match, and the rest are not read. Narrow `paths`."},
      {"http.item", kInvalidInput, "The back end rejected one record of a batch. The message gives its reason."},
      {"http.no_payload", kInvalidInput, "A record without payload cannot be sent in this mode."},
      {"http.unreadable_items", kRetry, "The per-item results in the response could not be parsed as configured."},
      {"random_source.state", kGiveUp,
       "random_source cannot read its state: the key belonged to another source before. Give the connector another key."},
      {"stdout.io", kRetry, "Writing to standard output failed."},
      {"webhook.listen", kRetry,
       "webhook_source cannot listen on `address`: the port is in use, or the address does not belong to this host."},
  });
  return kTable;
}

}  // namespace sluice::app
