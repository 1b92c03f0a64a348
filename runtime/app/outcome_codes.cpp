// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/outcome_codes.hpp"

#include <array>

namespace sluice::app {

std::span<const ErrorInfo> outcome_codes() {
  using enum ErrorKind;
  static constexpr auto kTable = std::to_array<ErrorInfo>({
      // Connector actions.
      {"action.invalid", kInvalidInput, "An argument of the action is invalid. The message gives its form."},
      {"action.result_too_large", kGiveUp, "The action's result exceeds 8 MiB. Request less data at a time."},
      {"action.unknown", kInvalidInput,
       "The running connector lacks this action, although its plugin file has it. Run `sluice connector restart KEY` to load the file."},
      // Secret state.
      {"secret_state.failed", kRetry,
       "The daemon cannot read or write the connector's secret state, such as its refresh token. The message gives the cause. Do not "
       "restart the connector, because it could lose its new tokens. It stores them once you have fixed the cause."},
      {"secret_state.unavailable", kGiveUp,
       "The connector needs its secret state, such as a refresh token. Only a running daemon of version 0.3 or later provides it."},
      {"csv.guessed_header", kInvalidInput,
       "The CSV reader skipped lines that look like a title. If they are data, set `csv.header_line` to the line of the header."},
      {"mirror.replaced_rows", kInvalidInput,
       "A mirror has replaced rows that it did not write. Set `keep_existing_rows = true` to refuse such a table instead."},
      {"load.refused", kInvalidInput, "The database has refused a load of `sluice copy`. Correct the cause, and run the command again."},
      // Values that do not fit their columns.
      {"value.key", kInvalidInput,
       "A key's value does not fit its column, and rounding it could merge rows. Give the column a wider type."},
      {"value.replaced", kInvalidInput,
       "A column stores some values as null or as the limit of its type. Those rows keep the source's value in _sluice_original_COLUMN or "
       "doc."},
      {"value.rounded", kInvalidInput,
       "A column stores some values as the nearest one of its type. Those rows keep the source's value in _sluice_original_COLUMN or doc."},
      // The pipeline.
      {"config.rejected", kInvalidInput, "The connector file is invalid; the message gives the line. Fix it and run `sluice reload`."},
      {"pipeline.dead_lettered", kInvalidInput, "Records were rejected and kept as dead letters. `sluice dlq list KEY` shows why."},
      {"pipeline.all_partitions_refused", kRetry, "All of the sink's partitions are offline. `sluice topic describe` shows why."},
      {"pipeline.change_not_transformed", kGiveUp,
       "A transform failed on a change event, so the copy of its table lacks that change. Fix the transform and take a snapshot of the "
       "table. The hint says what clears the condition."},
      {"pipeline.changes_expired", kConflict,
       "A mirror's sink skipped change records that retention had deleted. Run `sluice connector snapshot SOURCE TABLE...`. A seek of the "
       "sink clears the condition."},
      {"pipeline.tables_missing", kConflict,
       "A mirror's target lacks tables that its source has read. Run `sluice connector snapshot SOURCE TABLE...`, or set the sink's "
       "`request_snapshots`."},
      {"pipeline.table_differs", kConflict,
       "A scheduled comparison has found that a mirrored table differs from its source. Run `sluice mirror verify SOURCE SINK TABLE "
       "--repair`. A later comparison that finds the table equal clears the condition."},
      {"pipeline.not_verified", kConflict,
       "A scheduled comparison cannot prove that a mirror is equal to its source. The message gives the cause."},
      {"pipeline.tables_not_read", kConflict,
       "A change source captures tables whose topics no sink reads. Widen the sink's `topic_pattern`, or narrow the source's `tables`."},
      {"pipeline.records_rejected", kInvalidInput,
       "A source dead-letters or skips more of its records than `dead_letter.max_ratio`. It keeps running."},
      {"pipeline.dead_letter_ratio", kGiveUp,
       "The connector stopped because its dead-letter rate exceeded `failure.dead_letter.max_ratio`. In edition 3 it restarts by itself. "
       "Fix the cause of the last error, then run `sluice connector restart` if it is still stopped, and `sluice dlq retry`."},
      {"pipeline.field_never_found", kInvalidInput,
       "No record since the connector started had a field that a transform names. Correct the path, or set warn_missing = false on the "
       "step. The first record with the field clears the condition."},
      {"pipeline.had_splits", kInvalidInput,
       "The source has stored positions per split but now runs without splits, so it would resume from an outdated position. Restore its "
       "previous configuration or use a new connector key."},
      {"pipeline.keys_changed", kConflict,
       "A transform now hides its field in the record keys too, but the connector ran before with the keys in the clear. If the "
       "destination finds rows by key, empty it and load it again. Then run `sluice connector acknowledge`."},
      {"pipeline.message_too_large", kGiveUp,
       "A queue's message was rejected and does not fit into a dead letter, so the source left it unacknowledged and stopped. Take it from "
       "the broker, or set failure.record = \"skip\" to discard it."},
      {"pipeline.more_conditions", kGiveUp,
       "The connector has more lasting conditions than can be stored, so the further ones are only counted. Fix the causes of those shown, "
       "then run `sluice connector acknowledge`."},
      {"pipeline.moved_keys", kConflict,
       "A Kafka topic is compacted and has added partitions, so a key that moved keeps its old value. Set `cleanup` to delete, or create "
       "a new topic."},
      {"pipeline.newer_state", kGiveUp,
       "The source's state in the log was written by a newer version of the plugin. Install that version again."},
      {"pipeline.no_matching_topic", kRetry, "No topic matches the sink's topic_pattern. The sink starts when one is created."},
      {"pipeline.older_plugin", kConflict,
       "The connector failed over to a node with an older plugin version, because no other was available. Upgrade that node's plugin, or "
       "move the connector back. To keep the older version, install it on all nodes or pin it with `plugin_version`. A failover waits up "
       "to 10 s for a starting node with a newer version, and then takes the newest one left. A node that lacks a pinned version rejects "
       "that edit, and can still run the connector with its previous settings until you upgrade or restart it."},
      {"pipeline.open_transaction", kRetry,
       "A sink reads only committed records, so it waits at the first record of an open Kafka transaction. It continues when the producer "
       "ends the transaction, when `transaction.timeout.ms` passes, or when a producer with the same `transactional.id` starts. "
       "`kafka-transactions.sh forceTerminateTransaction` aborts it."},
      {"pipeline.origin_changed", kInvalidInput,
       "The settings that identify the source's server have changed, so its stored position could skip records. Run `sluice state reset "
       "KEY` to start over, or `sluice state keep KEY` if the same data has only moved. After a reset, the records that were read stay in "
       "the topics and destinations, and a position that a broker keeps is not reset. Reload a running daemon first. A standalone daemon "
       "may also be stopped, but a cluster or the Kafka back end must be running."},
      {"pipeline.one_worker_only", kInvalidInput, "This connector supports only one worker. Remove `workers` from its file."},
      {"pipeline.plugin_versions_differ", kConflict,
       "The nodes have different versions of the connector's plugin. Install the same version on all of them and run `sluice reload`."},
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
      {"pipeline.disk_budget", kRetry,
       "The source is paused because the disk is nearly full, and its job holds more of it than is left for the others. Delivered records "
       "were freed first, and no undelivered record is deleted. Fix the job's sink, purge its dead letters, lower its retention, or add "
       "disk space. The source then resumes by itself."},
      {"pipeline.sink_behind", kRetry,
       "The source is paused because a sink's backlog has reached retention.hard_bytes. It resumes below three quarters of that. Fix the "
       "sink, "
       "or purge it if it will not return. `sluice topic retention` allows a larger backlog with --hard-bytes, or gives up the oldest "
       "records with --wait-for-consumers false. A partition can exceed the limit by an eighth, two batches and one segment, and its other "
       "writers are not paused."},
      {"pipeline.stalled", kRetry,
       "A call of the plugin made no progress, so the daemon cancelled it and reopened the connector. The limit is 5 minutes, ten times "
       "`stall_after` or twice the plugin's `timeout`, whichever is longest. It doubles each time, and by default goes back after an hour "
       "without such a call. If the plugin ignores the cancellation, restart the daemon."},
      {"pipeline.long_call", kRetry,
       "The connector waits for a server that is still working, so the daemon does not reopen it. If this lasts, look for locks on the "
       "server."},
      {"pipeline.check_failed", kRetry,
       "The periodic check of the connector's resources failed, so its conditions and gauges may be outdated. The daemon repeats it."},
      {"tls.certificate_expiring", kInvalidInput,
       "A certificate expires within 30 days, or within a quarter of its lifetime if that is shorter. Replace the file, and the daemon "
       "loads it. If the job file has also changed, run `sluice reload`. A bundle of CAs expires with its last certificate."},
      {"tls.certificate_expired", kInvalidInput,
       "A certificate has expired, so TLS handshakes fail. Replace the file, and the daemon loads it. If the job file has also changed, "
       "run `sluice reload`."},
      {"pipeline.step_failures_ignored", kInvalidInput,
       "A transform failed on some records and passed or dropped them, as its `on_error` says. The message has the last error."},
      {"pipeline.topic_mismatch", kInvalidInput,
       "The sink reads a topic that nothing writes, and a source writes another. Correct the sink's `streams`, or use a job file. If a "
       "client writes the topic, the warning ends with its first record."},
      {"pipeline.transform_failed", kInvalidInput,
       "A transform or format rejected the record, so `failure.record` applies. The message names the step. `sluice preview` shows the "
       "record after each step."},
      {"pipeline.unordered_sink", kInvalidInput,
       "The sink does not keep the order that `ordering` asks for: set ordering = \"none\", or use another sink."},
      {"plugin.cancelled", kGiveUp, "The plugin call was cancelled because the connector is stopping."},
      {"plugin.contract", kGiveUp,
       "The plugin violated the plugin API, so the result of the call was discarded. Report the message to its author."},
      {"plugin.library_error", kRetry,
       "The connector's client library threw an exception, usually for a lost connection. The connector is reopened with back-off."},
      {"plugin.no_reason", kGiveUp, "A call of the plugin failed and gave no reason. Report it to its author."},
      {"plugin.poll_turned_away", kRetry,
       "An isolated source returned more data in one poll than the log accepts at once. The records are polled again."},
      {"plugin.process_ended", kRetry,
       "The plugin process crashed, exited or was killed, and is restarted. The message includes its last output."},
      {"plugin.process_hung", kRetry, "A plugin call exceeded `process.call_timeout`. The plugin process was killed and is restarted."},
      {"plugin.rolled_back", kRetry, "The sink's open transaction was rolled back, so the daemon gives it those rows again."},
      {"plugin.threw", kGiveUp, "An exception escaped from the plugin. Report it to the plugin's author."},
      {"record.invalid_json", kInvalidInput,
       "The connector needs a JSON payload, and this payload is not valid JSON. The record is handled by `failure.record`."},
      {"record.invalid_name", kInvalidInput, "A value that a name template needs is missing or contains a forbidden character."},
      {"paging.children_missing", kConflict, "The children of many items in a row were not found and were skipped. Check their URL."},
      {"paging.corrupt_state", kGiveUp, "The source's stored state is not a cursor. Import a valid state or use a new connector key."},
      {"paging.cursor_kind", kGiveUp, "The source returned another kind of cursor than it has stored. Import a matching state."},
      {"paging.lookback", kConflict, "The source cannot remember all items within `cursor_lookback`, so it may miss a late item."},
      {"paging.order", kRetry, "The back end's items are not sorted by their cursors. The source must request the order that it declares."},
      {"paging.skipped", kInvalidInput, "The source skipped an item that cannot become a record. The log lists each such item."},
      {"paging.stuck", kConflict, "The back end repeats a page, so later items may be unreachable. Raise `page_size` or fix the request."},
      {"paging.ties", kConflict, "Too many items share one timestamp for the source to remember them all. Some may repeat or be missed."},
      {"paging.token_expired", kRetry, "The back end rejected a page token. The source resumes after its cursor or at the first page."},
      {"queue.state", kGiveUp, "The stored state belongs to another plugin. Give the connector a new key."},
      {"queue.gaps_unchecked", kInvalidInput,
       "The source cannot see whether its broker drops unread messages. The hint names the missing permission or version."},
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
      {"http.probe_failed", kRetry,
       "The server refused a sink's connectivity check, or did not respond, so `sluice doctor` fails. The sink sends records anyway, and "
       "its first write clears the notice. If the endpoint of `http_sink` refuses only the check, set `probe = \"none\"`."},
      {"http.setup", kRetry, "libcurl could not be set up: the process is out of memory or file descriptors."},
      {"http.status", kRetry, "The back end returned an HTTP error status. The status determines whether the request is retried."},
      {"http.invalid_response", kRetry, "The response does not have the expected format or size. The message gives the cause."},
      {"http.oauth", kRetry,
       "The OAuth2 token endpoint is unreachable, or rejected the client or its refresh token. A rejected refresh token is retried every "
       "15 minutes until you configure a new one. A crash during a rotation can lose the token."},
      {"http.rate_limited", kRetry, "The connector waits, as max_requests_per_second or the server's Retry-After requires."},
      {"record.invalid_payload", kInvalidInput, "The sink needs a JSON object, or UTF-8 text if `text_field` is set."},
      {"http.too_many", kGiveUp,
       "The connector exceeded its HTTP client's limit of concurrent requests. Report it to the plugin's author."},
      {"plugin.empty", kGiveUp, "The plugin library exports no connector."},
      {"plugin.exception", kGiveUp, "The connector threw an unexpected exception. Report the message to the plugin's author."},
      {"push_source.state", kGiveUp, "A stateless source found state stored under its key by another source. Use a new connector key."},
      {"python.io", kRetry, "A Python connector raised a network or file error. The message gives the exception; the connector retries."},
      {"record.not_json", kInvalidInput,
       "The Python connector needs JSON, and the payload is not. The record is handled by `failure.record`."},
      {"record.not_utf8", kInvalidInput,
       "The Python connector needs UTF-8 text, and the payload is not. The record is handled by `failure.record`."},
      {"record.rejected", kInvalidInput, "The source rejected the item. The message gives its reason."},
      {"record.tombstone", kInvalidInput,
       "The Python connector needs a payload, and the record has none. It is handled by `failure.record`."},
      {"record.unencodable", kInvalidInput,
       "The Python connector made a value that cannot be encoded, such as NaN in JSON. The record is handled by `failure.record`."},
      {"sdk.binding", kGiveUp, "The plugin declares its configuration keys incorrectly. Report it to the plugin's author."},
      {"source.corrupt_state", kGiveUp, "The Python source's stored state is not JSON. Import a valid state or use a new connector key."},
      {"source.invalid_record", kGiveUp,
       "The source emitted a record for a topic or partition that is not configured. Compare `[[streams]]` with the plugin's README."},
      {"source.needs_splits", kGiveUp, "The source needs splits, which this version of Sluice does not support. Upgrade Sluice."},
      {"source.run_finished", kRetry, "The source's last run succeeded, and it waits for the next one. No action is needed."},
      {"source.run_pending", kRetry, "The source's current run has not succeeded yet. `sluice run --until-drained` waits for it."},
      {"source.split", kGiveUp, "The source reported an invalid split name or too many splits. Divide the input among several connectors."},
      {"source.state_too_large", kGiveUp, "The source's state exceeds the size limit. Divide the input among several connectors."},
      {"source.state_version", kGiveUp,
       "The source cannot read the state that another version of it has stored. Install that version again."},
      {"source.topic_copy", kGiveUp, "The daemon cannot create or extend the copy of one of the source's topics. The text says why."},
  });
  return kTable;
}

}  // namespace sluice::app
