// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/emitter.hpp"

#include <sluice/utf8.hpp>

#include "connectors/lib/cdc/json_pattern.hpp"
#include "connectors/lib/cdc/large_event.hpp"
#include "connectors/lib/cdc/notices.hpp"

namespace sluice::cdc {
namespace {

Phase phase_of(const SnapshotProgress& snapshot) {
  if (snapshot.waiting) return Phase::kPending;
  if (snapshot.reading && snapshot.reload) return Phase::kReload;
  return snapshot.lacks_rows ? Phase::kSnapshot : Phase::kStreaming;
}

bool changes_key(const RowJson& format, const Tuple& before, const Tuple& after) {
  for (std::size_t i = 0; i < format.columns().size(); ++i) {
    if (format.columns()[i].key && before.at(i) != after.at(i)) return format.key(before) != format.key(after);
  }
  return false;
}

// Writes the envelope from the end of the rows to the name of the index.
void write_before_index(const Change& change, JsonWriter& json) {
  json.raw_key(R"("source")").begin_object().raw_members(change.source);
  for (const SourceNumber& number : change.numbers) write_number(number.quoted_name, number.value, json);
  write_number(R"("commit_lsn")", change.commit, json);
  json.raw_key(R"("index")");
}

void write_after_index(const Change& change, JsonWriter& json) {
  write_op(change, json.end_object());
  write_number(R"("ts_ms")", change.time_us / 1000, json);
  json.end_object();
}

blocks::Pattern snapshot_payload(std::size_t columns, const Change& first, std::uint8_t index_step) {
  JsonPattern payload;
  payload.json().begin_object().key("before").null().key("after");
  payload.hole(blocks::Piece::row(columns));
  write_before_index(first, payload.json());
  payload.hole(blocks::Piece::counter(static_cast<std::uint64_t>(first.index), index_step));
  write_after_index(first, payload.json());
  return payload.finish();
}

Event event_in_own_envelope(const RowJson& format, const Change& change) {
  constexpr std::size_t kTypicalEventBytes = 640;
  const RowImages& rows = change.rows;
  std::string out;
  out.reserve(kTypicalEventBytes);
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().raw_key(R"("before")");
  if (rows.before == nullptr) {
    json.null();
  } else if (rows.before_is_key) {
    format.append_key(*rows.before, json.next_value());
  } else {
    format.append_row(*rows.before, json.next_value());
  }
  json.raw_key(R"("after")");
  if (rows.after == nullptr) {
    json.null();
  } else {
    format.append_row(*rows.after, json.next_value());
    if (const std::string unchanged = format.unchanged_columns(*rows.after); !unchanged.empty()) json.key("unchanged").raw(unchanged);
  }
  write_before_index(change, json);
  append_number(change.index, json.next_value());
  write_after_index(change, json);
  Event event{.payload = std::move(out), .timestamp_us = change.time_us};
  if (const Tuple* row = rows.after != nullptr ? rows.after : rows.before) event.key = format.key(*row);
  return event;
}

}  // namespace

Emitter::Emitter(const CaptureSettings& settings, const Context& context, Source source)
    : settings_(settings),
      context_(context),
      source_(std::move(source)),
      commits_(std::make_shared<Destination>(Destination{.route = {.partition = 0}})) {}

void Emitter::begin_poll(const PollRequest& request, bool takes_blocks) {
  limit_records(request.max_record_bytes);
  block_limits_ = {.rows = takes_blocks ? request.max_records : 0, .bytes = request.max_bytes, .checks_text = source_.checks_text};
}

void Emitter::describe(EventTable& table, Description description) const {
  TableInfo& info = description.info;
  info.connector = context_.connector_key();
  info.phase = phase_of(description.snapshot);
  info.markers = settings_.emits_truncates();
  info.marks_ends = description.snapshot.reading ? description.snapshot.marks_end && !settings_.is_debezium() : settings_.marks_ends();
  // One partition, because truncates and key changes must stay in order with every other event of the table.
  Destination destination{.topic = table.topic, .route = {.partition = 0}};
  // If the topic has several partitions, the host notes that in the position, and sinks do not expect that order.
  if (settings_.debezium.partition_by_key) destination.route = {};
  if (settings_.is_debezium()) {
    info.has_column_ids = false;
    destination.headers = {{kCaptureHeader, info.encode()}};
  } else {
    destination.headers = {{kColumnsHeader, table.rows.header(settings_.full_schema)},
                           {kGenerationHeader, std::string(description.generation)},
                           {kTableHeader, info.encode()}};
  }
  table.destination = std::make_shared<Destination>(std::move(destination));
  table.revision = description.revision;
  table.atomic = info.atomic;
}

Event Emitter::event(const EventTable& table, Change change) {
  transaction_open_ = transaction_open_ || table.atomic;
  if (table.debezium) change.now_us = context_.wall_us();
  Event out = table.debezium ? table.debezium->event(change) : event_in_own_envelope(table.rows, change);
  out.destination = table.destination;
  return out;
}

void Emitter::row(const EventTable& table, const Change& change) {
  const RowImages& rows = change.rows;
  if (rows.before != nullptr && rows.after != nullptr && changes_key(table.rows, *rows.before, *rows.after)) return move_row(table, change);
  if (push_packed(table, change)) return;
  if (rows.after == nullptr) return push_delete(table, event(table, change));
  push(table, event(table, change));
}

bool Emitter::push_packed(const EventTable& table, const Change& change) {
  // The host only estimates a block's largest row, so it would decline many blocks under a lower limit.
  constexpr std::uint64_t kRecordLimitMin = 1U << 20;
  if (change.numbers.empty() || source_.checks_text || block_limits_.rows < blocks::kUsefulRowsMin) return false;
  if (record_bytes_max_ != 0 && record_bytes_max_ < kRecordLimitMin) return false;
  std::optional<Event> packed = table.packer.pack(table.rows, change);
  if (!packed) return false;
  packed->destination = table.destination;
  if (std::cmp_less(spare_bytes(*packed, record_bytes_max_), packed->shape->fixed_bytes + kPackedGrowthMax * packed->payload_bytes()))
    return false;
  transaction_open_ = transaction_open_ || table.atomic;
  source_.enqueue(*std::move(packed));
  if (change.rows.after != nullptr || !settings_.tombstones) return true;
  if (auto key = table.rows.key(*change.rows.before))
    source_.enqueue({.destination = table.destination, .key = std::move(key), .timestamp_us = change.time_us});
  return true;
}

bool Emitter::prefers_typed_cells() const {
  return block_limits_.rows >= blocks::kUsefulRowsMin && !settings_.is_debezium();
}

bool Emitter::begin_block(const EventTable& table, const Change& change, std::uint8_t index_step) {
  end_block();
  const std::size_t columns = table.rows.columns().size();
  if (block_limits_.rows < blocks::kUsefulRowsMin || table.debezium || columns == 0 || columns > blocks::kColumnsMax) return false;
  // The model has everything but the values, and the longest index.
  const Tuple nulls(columns);
  Change blank = change;
  blank.rows.after = &nulls;
  blank.index = INT64_MAX;
  const Event model = event(table, blank);
  const std::int64_t spare = spare_bytes(model, record_bytes_max_);
  if (spare < 0 || !has_valid_text(model)) return false;
  block_limits_.spare_record_bytes = static_cast<std::uint64_t>(spare);
  block_.begin(table.rows, model, snapshot_payload(columns, change, index_step), block_limits_);
  return block_.add(*change.rows.after);
}

void Emitter::end_block() {
  if (!block_.empty()) source_.enqueue(block_.finish());
}

void Emitter::move_row(const EventTable& table, const Change& change) {
  Change half = change;
  half.op = 'd';
  half.rows.after = nullptr;
  --half.index;
  Event removal = event(table, half);
  half.op = 'c';
  half.rows = {.after = change.rows.after};
  ++half.index;
  Event creation = event(table, half);
  removal.headers.emplace_back(kNewKeyHeader, table.debezium ? table.debezium->key_header(*change.rows.after) : creation.key.value_or(""));
  creation.headers.emplace_back(kOldKeyHeader, table.debezium ? table.debezium->key_header(*change.rows.before) : removal.key.value_or(""));
  push_delete(table, std::move(removal));
  push(table, std::move(creation));
}

void Emitter::truncate(const EventTable& table, const Change& change, const Truncation& truncation) {
  Event out = event(table, change);
  if (!truncation.slot.empty()) out.headers.emplace_back(kSlotHeader, truncation.slot);
  if (truncation.begins_snapshot && settings_.emits_markers()) {
    out.headers.emplace_back(kMarkerHeader, Marker{.kind = Marker::Kind::kBegin}.encode());
    out.headers.emplace_back(kTableCountHeader, std::to_string(settings_.whole_transactions ? truncation.captured_tables : 1));
    if (settings_.full_schema && !table.rows.collations().empty()) out.headers.emplace_back(kCollationsHeader, table.rows.collations());
  }
  if (truncation.skipped) out.headers.emplace_back(kSkippedHeader, "true");
  push(table, std::move(out));
  if (truncation.begins_snapshot) resolve_notice(context_, Notice::kDroppedTable, table.label);
}

bool Emitter::marks_end_of(const SnapshotProgress& snapshot) const {
  return (snapshot.reload && settings_.emits_markers()) || (snapshot.marks_end && !settings_.is_debezium()) || settings_.marks_ends();
}

void Emitter::marker(const EventTable& table, const Marker& marker, std::int64_t time_us, Vacancy vacancy) {
  if (!settings_.emits_markers() && marker.kind != Marker::Kind::kEnd) return;
  transaction_open_ = transaction_open_ || table.atomic;
  Event out{.destination = table.destination, .timestamp_us = time_us, .headers = {{kMarkerHeader, marker.encode()}}};
  if (vacancy != Vacancy::kDropped) out.headers.emplace_back(kVacatedHeader, header_of(vacancy));
  source_.enqueue(std::move(out));
}

void Emitter::bulk(const EventTable& table, const BulkChange& change, std::int64_t commit, std::int64_t index, std::int64_t time_us) {
  // A header cannot be split. A marker without the header makes sinks request a snapshot.
  constexpr std::size_t kBulkBytesMax = 32U << 10U;
  transaction_open_ = transaction_open_ || table.atomic;
  Event out{.destination = table.destination,
            .timestamp_us = time_us,
            .headers = {{kMarkerHeader, Marker{.kind = Marker::Kind::kBulk, .commit = commit, .index = index}.encode()}}};
  if (std::string text = change.encode(); text.size() <= kBulkBytesMax && is_utf8(text))
    out.headers.emplace_back(kBulkHeader, std::move(text));
  source_.enqueue(std::move(out));
}

void Emitter::commit(std::int64_t position) {
  if (!std::exchange(transaction_open_, false)) return;
  const Marker marker{.kind = Marker::Kind::kCommit, .commit = position};
  source_.enqueue({.destination = commits_, .headers = {{kMarkerHeader, marker.encode()}}});
}

void Emitter::push_delete(const EventTable& table, Event event) {
  Event tombstone{.destination = event.destination, .key = event.key, .timestamp_us = event.timestamp_us};
  if (table.debezium && !event.headers.empty() && event.headers.back().first == kNewKeyHeader) tombstone.headers = {event.headers.back()};
  push(table, std::move(event));
  if (settings_.tombstones && tombstone.key) source_.enqueue(std::move(tombstone));
}

bool Emitter::has_valid_text(const Event& event) {
  if (event.prefix && event.prefix != valid_prefix_) {
    if (!is_utf8(*event.prefix)) return false;
    valid_prefix_ = event.prefix;
  }
  return is_utf8(*event.payload);
}

void Emitter::push(const EventTable& table, Event event) {
  if (source_.checks_text && !has_valid_text(event)) {
    return table.on_refusal(source_.invalid_text_code, row_name(event) + " has text that is not UTF-8",
                            "Correct the value or exclude its column.");
  }
  if (const auto refusal = fit_event(std::move(event), record_bytes_max_, settings_, source_.enqueue))
    table.on_refusal(source_.large_event_code, refusal->cause, refusal->cure);
}

Problem Emitter::incomplete(std::string code, std::string_view table, std::string_view captured_as, std::string_view cause,
                            std::string_view cure) const {
  const std::string command = snapshot_command(context_.connector_key(), captured_as);
  return {.code = std::move(code),
          .text = fmt::format("copies of table {} are incomplete: {}", table, cause),
          .hint = cure.empty() ? fmt::format("Run {}.", command) : fmt::format("{} Then run {}.", cure, command)};
}

}  // namespace sluice::cdc
