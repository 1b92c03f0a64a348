// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/chain.hpp"

#include <fmt/format.h>
#include <sluice/abi/record.h>

#include <algorithm>
#include <array>
#include <sluice/utf8.hpp>

#include <sluice/change/headers.hpp>
#include "core/base/checksum.hpp"
#include "core/base/clock.hpp"
#include "core/entry/limits.hpp"

#include "codec/value/json.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/transform/columns/derived_columns.hpp"
#include "runtime/transform/columns/originals.hpp"
#include "runtime/transform/plan.hpp"
#include "runtime/transform/row_schema.hpp"
#include "runtime/transform/unchanged.hpp"

namespace sluice::transform {
namespace {

// A batch is processed in chunks, which keeps memory flat and the decoded values in the CPU cache.
constexpr std::size_t kChunkRecords = 256;
constexpr std::size_t kChunkBytes = 64U << 10;
// The outputs of one record must fit in one log entry, with their framing.
constexpr std::size_t kOutputBytesMax = entry::kEntryBytesMax / 2;

std::size_t stored_bytes(const RecordView& record) {
  return record.key.value_or(Bytes()).size() + record.payload.value_or(Bytes()).size() + record.headers.encoded().size();
}

// An empty binary message with a key is not a line: it may stand for a delete.
bool is_blank_line(const RecordView& record) {
  if (record.key && record.format == SLUICE_FORMAT_RAW) return false;
  return record.payload && as_text(*record.payload).find_first_not_of(" \t\r\n") == std::string_view::npos;
}

bool may_be_due_to_payload(const Failure& failure) {
  return failure.error.is(Errc::kDecode) && failure.step != "input_key_format" && failure.step != "output_key_format";
}

// The SQL sinks read this header. Without it, they could not tell converted bytes and JSON columns from ordinary strings.
Result<void> mark_database_text(RecordView& record, Arena& arena) {
  if (record.headers.find(cdc::kValuesHeader) || changes::is_marker(record)) return {};
  Headers all;
  for (const HeaderView header : record.headers) SLUICE_CHECK(all.add(header));
  SLUICE_CHECK(all.add(cdc::kValuesHeader, as_bytes(std::string_view("postgres_text"))));
  record.headers = HeadersView::from_checked(as_bytes(arena.copy(as_text(all.view().encoded()))));
  return {};
}

Result<void> drop_whole_row_header(RecordView& record, Arena& arena) {
  if (!record.headers.find(cdc::kWholeRowHeader)) return {};
  Headers others;
  for (const HeaderView header : record.headers) {
    if (header.name != cdc::kWholeRowHeader) SLUICE_CHECK(others.add(header));
  }
  record.headers = HeadersView::from_checked(as_bytes(arena.copy(as_text(others.view().encoded()))));
  return {};
}

void set_header(Event& event, std::string_view header, std::string_view text, Arena& arena) {
  Value* const headers = text.empty() ? nullptr : event.metadata(arena).find("headers");
  if (headers != nullptr && headers->is(Kind::kObject)) headers->set(arena, header, Value::string(text));
}

bool is_array_of_objects(const Value& value) {
  return value.is(Kind::kArray) && std::ranges::all_of(value.items(), [](const Value& item) { return item.is(Kind::kObject); });
}

// An unset id stays unset.
U128 derived_id(U128 id, std::uint64_t position) {
  if (position == 0 || id == U128{}) return id;
  const std::array<std::uint64_t, 3> words{id.low, id.high, position};
  return xxh3_128(std::as_bytes(std::span(words)));
}

class PlannedChain final : public Chain {
 public:
  explicit PlannedChain(Plan plan) : plan_(std::move(plan)) {}

  void run(std::span<const RecordView> records, const RunOptions& options, const Receiver& receive) override {
    options_ = options;
    plan_.for_each_codec(&Codec::start_batch);
    now_ = system_clock().wall();
    std::size_t alone_until = 0;
    for (std::size_t start = 0; start < records.size();) {
      const std::size_t count_max = start < alone_until ? 1 : std::min(kChunkRecords, records.size() - start);
      std::size_t count = 0;
      for (std::size_t bytes = 0; count < count_max && bytes < kChunkBytes; ++count) bytes += stored_bytes(records[start + count]);
      chunk_ = records.subspan(start, count);
      chunk_start_ = start;
      for (const Stage& stage : plan_.stages) stage.step->locate({chunk_.data(), position_ + start, options.scope});
      const std::size_t delivered = transform_chunk() ? deliver_chunk(start, receive) : 0;
      if (delivered < count) {
        forget_from(position_ + start + delivered);
        alone_until = start + count;
      }
      start += delivered;
      arena_.reset();
    }
    position_ += records.size();
  }

  [[nodiscard]] std::uint64_t position() const override { return position_; }

  void forget_from(std::uint64_t position) override {
    for (const Stage& stage : plan_.stages) forgot_ = stage.step->forget_from(position) || forgot_;
  }

  [[nodiscard]] bool routes() const override { return plan_.routes; }
  [[nodiscard]] bool is_stateless() const override { return plan_.is_stateless; }

  std::vector<FieldReport> take_field_reports() override {
    std::vector<FieldReport> reports;
    for (const Stage& stage : plan_.stages) stage.take_field_reports(reports);
    return reports;
  }

  void cancel() override {
    plan_.for_each_codec(&Codec::cancel);
    for (const Stage& stage : plan_.stages) stage.step->cancel();
  }

 private:
  [[nodiscard]] std::size_t index_of(const Event& event) const { return static_cast<std::size_t>(event.source - chunk_.data()); }
  Transformed& result_of(const Event& event) { return results_[index_of(event)]; }

  // Returns false if several records together exceed a limit. The caller then runs each alone, so that a record's result never
  // depends on its neighbours.
  bool transform_chunk() {
    results_.clear();
    results_.resize(chunk_.size());
    unchanged_.assign(chunk_.size(), {});
    described_.assign(chunk_.size(), {});
    originals_.assign(chunk_.size(), {});
    derived_.assign(chunk_.size(), {});
    events_.clear();
    emptied_.clear();
    for (const RecordView& record : chunk_) {
      decode(record);
      if (arena_.over_limit() && chunk_.size() > 1) return false;
    }
    trace("input_format");
    for (const Stage& stage : plan_.stages) {
      if (!apply(stage)) return false;
      if (plan_.events) plan_.events->follow_step(events_, arena_);
      trace(stage.name);
    }
    for (Event& event : events_) {
      if (event.modified && plan_.events) plan_.events->finish(event, arena_);
      originals_[index_of(event)].restore(event.value);
      if (event.modified) unchanged_[index_of(event)].update(event.value, arena_);
      derived_[index_of(event)].describe(event, arena_);
    }
    return true;
  }

  void decode(const RecordView& record) {
    Event event{.source = &record, .source_topic = options_.topic, .tombstone = !record.payload, .builtin_input = plan_.builtin_input};
    event.read_at = options_.stored_at.empty() ? now_ : options_.stored_at[chunk_start_ + index_of(event)];
    event.is_repeatable = options_.is_repeatable;
    if (!plan_.is_identity && changes::is_last_part(record)) {
      // It goes on without its content, so that a mirror holds the table instead of missing the row.
      emptied_.push_back(&record);
      return;
    }
    if (!plan_.is_identity && changes::is_part(record)) {
      const Error error(Errc::kDecode, R"(a part of a split change event cannot be transformed; set large_events = "hold" on the source)");
      result_of(event).failure = Failure{"input_format", error};
      return;
    }
    const EventRule* const rule = plan_.events != nullptr ? &plan_.events->rule().of_topic(options_.topic) : nullptr;
    const bool is_text = rule != nullptr && plan_.tolerates_text && rule->is_kept_text(record);
    const bool splits = rule != nullptr && !is_text && rule->splits_arrays();
    // Without steps, only an array is parsed.
    if (splits && plan_.is_identity && starts_like_array(record))
      event.value = plan_.decoder->decode(record, arena_).value_or(std::nullopt).value_or(Value());
    if (record.payload && (!plan_.is_identity || options_.trace)) {
      auto value = is_text ? std::optional(string_or_bytes(as_text(*record.payload))) : plan_.decoder->decode(record, arena_);
      // A trace must not fail a record that an untraced run passes on.
      const bool is_traced_only = splits && plan_.is_identity;
      if (!value && plan_.tolerates_text && value.error().is(Errc::kDecode) &&
          (is_traced_only || !starts_like_object(as_text(*record.payload))))
        value = std::optional(string_or_bytes(as_text(*record.payload)));
      if (!value) result_of(event).failure = Failure{"input_format", value.error()};
      if (!value || !*value) return;
      unchanged_[index_of(event)].read(**value, arena_);
      event.value = **value;
      event.tombstone = event.value.is(Kind::kNull) && plan_.decoder->null_is_tombstone();
      // s3_sink reads this header to choose the column types of a Parquet file.
      set_header(event, cdc::kTypesHeader, plan_.decoder->column_types(), arena_);
      if (const RowSchema* const row = row_schemas_ != nullptr ? row_schemas_->row_schema() : nullptr) {
        set_header(event, cdc::kRowSchemaHeader, row->checksum, arena_);
        set_header(event, cdc::kUntypedIntegerHeader, row->untyped_integer, arena_);
      }
    }
    const bool detects_key = plan_.connect != nullptr && !plan_.keys.decoder;
    if (const auto keyed = detects_key ? plan_.connect->convert_key(event, arena_) : plan_.keys.decode(event, arena_); !keyed) {
      result_of(event).failure = Failure{"input_key_format", keyed.error()};
      return;
    }
    if (plan_.connect != nullptr && plan_.marks_database_text) plan_.connect->describe_change(event, arena_);
    if (record.payload && !plan_.is_identity)
      described_[index_of(event)] = plan_.schemas.read(event, plan_.decoder->default_column_types(), arena_);
    if (splits && is_array_of_objects(event.value)) return split_array(event);
    if (!plan_.stages.empty()) fold_originals(event);
    derived_[index_of(event)].read(event, plan_.stages, arena_);
    events_.push_back(event);
  }

  void split_array(const Event& event) {
    if (event.value.items().size() > kFanOutMax) {
      const Error error(Errc::kLimit, fmt::format("the array has {} objects and the limit is {}", event.value.items().size(), kFanOutMax));
      result_of(event).failure = Failure{"input_format", error};
      return;
    }
    for (const Value& item : event.value.items()) events_.push_back(event.with_value(item, arena_));
  }

  void fold_originals(Event& event) {
    Originals& originals = originals_[index_of(event)];
    if (!originals.take(event.value, Originals::Mode::kFold, plan_.steps, arena_)) return;
    event.modified = true;
    // No step has seen the column's own value, and only in a table does it follow from the original.
    const Value& headers = *event.metadata(arena_).find("headers");
    const std::array descriptions{cdc::kColumnsHeader, cdc::kConnectColumnsHeader, cdc::kTypesHeader, cdc::kTableSchemaHeader};
    if (std::ranges::none_of(descriptions, [&](std::string_view name) { return headers.find(name) != nullptr; })) originals = {};
  }

  bool apply(const Stage& stage) {
    selections_.clear();
    selected_.clear();
    for (Event& event : events_) {
      if (selections_.emplace_back(stage.selects(event, arena_)).value_or(false)) selected_.push_back(&event);
    }
    stage.step->prepare(selected_);
    next_.clear();
    for (std::size_t i = 0; i < events_.size(); ++i) {
      Event& event = events_[i];
      Transformed& result = result_of(event);
      if (result.failure) continue;
      DerivedColumns& derived = derived_[index_of(event)];
      derived.begin_step(stage, event, selections_[i].value_or(true), arena_);
      const std::size_t first = next_.size();
      const auto applied = stage.run(event, selections_[i], arena_, next_, result.tolerated);
      const bool is_tolerated = !result.tolerated.empty() && result.tolerated.back().step == stage.name;
      derived.end_step(stage, std::span(next_).subspan(first), is_tolerated, arena_);
      const auto within_limits = check_limits();
      if (!within_limits && chunk_.size() > 1) return false;
      if (applied && within_limits) continue;
      result.failure = Failure{stage.name, applied ? within_limits.error() : applied.error()};
      while (!next_.empty() && next_.back().source == event.source) next_.pop_back();
    }
    events_.swap(next_);
    return true;
  }

  [[nodiscard]] Result<void> check_limits() const {
    if (next_.size() > kFanOutMax) return fail(Errc::kLimit, fmt::format("one record became more than {} records", kFanOutMax));
    return check_memory(arena_);
  }

  void trace(std::string_view step) {
    if (!options_.trace) return;
    for (Transformed& result : results_) {
      const bool ended = result.failure || (!result.trace.empty() && result.trace.back().records.empty());
      if (!ended) result.trace.push_back({.step = std::string(step)});
    }
    std::size_t bytes = 0;
    for (Event event : events_) {
      Value shown = Value::object();
      shown.append(output_arena_, "value", event.value);
      for (const Field& field : event.metadata(output_arena_).fields()) shown.append(output_arena_, field.name, field.value);
      std::string& json = result_of(event).trace.back().records.emplace_back();
      const bool written = bytes <= kOutputBytesMax && write_json(shown, json).has_value();
      bytes += json.size();
      if (!written) json = R"({"value":"too large to show"})";
      output_arena_.reset();
    }
  }

  // Returns the number of records delivered. It stops after a record that steps had to forget, because later results may rest on it.
  std::size_t deliver_chunk(std::size_t start, const Receiver& receive) {
    forgot_ = false;
    auto event = events_.begin();
    for (std::size_t i = 0; i < chunk_.size(); ++i) {
      Transformed& result = results_[i];
      outputs_.clear();
      std::size_t bytes = 0;
      for (; event != events_.end() && event->source == &chunk_[i]; ++event) {
        if (result.failure) continue;
        if (const auto encoded = encode(*event, bytes); !encoded) result.failure = Failure{std::string(encoding_), encoded.error()};
      }
      if (std::ranges::count(emptied_, &chunk_[i]) > 0) {
        RecordView& record = outputs_.emplace_back(Output{chunk_[i], options_.topic}).record;
        record.key.reset();
        record.payload = Bytes();
      }
      if (!result.failure) result.outputs = outputs_;
      // A blank line has nothing to parse and nothing to lose.
      if (result.failure && may_be_due_to_payload(*result.failure) && plan_.builtin_input && is_blank_line(chunk_[i]))
        result.failure.reset();
      if (result.failure || std::ranges::any_of(result.tolerated, &ToleratedFailure::dropped)) forget_from(position_ + start + i);
      receive(start + i, result);
      output_arena_.reset();
      if (forgot_) return i + 1;
    }
    return chunk_.size();
  }

  // A log's JSON line stays text while no step changes it, so that a sink still gives it its time and origin.
  [[nodiscard]] bool awaits_origin(const Event& event) const {
    return !event.modified && plan_.events && event.value.is(Kind::kObject) &&
           plan_.events->rule().of_topic(event.source_topic).extends_as_log_line(*event.source);
  }

  // A source may label a payload as JSON that `input_format` declares to be text.
  [[nodiscard]] bool stays_text(const Event& event) const {
    return !event.modified && plan_.keeps_unmodified && plan_.events && event.value.is(Kind::kString) &&
           plan_.events->rule().of_topic(event.source_topic).keeps_text() && event.value.text() == as_text(*event.source->payload);
  }

  Result<void> encode(const Event& event, std::size_t& total_bytes) {
    Output& output = outputs_.emplace_back(Output{*event.source, event.source_topic});
    RecordView& record = output.record;
    record.id = derived_id(record.id, outputs_.size() - 1);
    encoding_ = "output_format";
    SLUICE_CHECK(event.store_metadata(output, output_arena_));
    encoding_ = "output_key_format";
    SLUICE_CHECK(plan_.keys.encode(event, output, output_arena_));
    encoding_ = "output_format";
    SLUICE_CHECK(drop_schema_header(plan_.decoder.get(), record, output_arena_));
    SLUICE_CHECK(drop_schema_header(plan_.encoder.get(), record, output_arena_));
    if (!plan_.keeps_whole_rows && !event.tombstone) SLUICE_CHECK(drop_whole_row_header(record, output_arena_));
    if (plan_.marks_database_text && !event.outbox_message) SLUICE_CHECK(mark_database_text(record, output_arena_));
    SLUICE_CHECK(plan_.schemas.describe(described_[index_of(event)], event, record, output_arena_));
    if (event.tombstone) {
      record.payload.reset();
    } else if (event.modified || !plan_.keeps_unmodified) {
      encoded_.clear();
      SLUICE_TRY(const FormatLabel label, plan_.encoder->encode_for({output.topic, record.headers}, event.value, encoded_));
      record.payload = as_bytes(output_arena_.copy(encoded_));
      record.format = label.format;
      record.schema_id = label.schema_id;
    } else if (event.value.is_container() && !plan_.is_identity) {
      if (as_text(*record.payload).starts_with("\xEF\xBB\xBF")) record.payload = record.payload->subspan(3);
      if (record.format != SLUICE_FORMAT_JSON && is_utf8(as_text(*record.payload))) record.format = SLUICE_FORMAT_JSON;
    }
    if (record.format == SLUICE_FORMAT_JSON && (awaits_origin(event) || stays_text(event))) record.format = SLUICE_FORMAT_TEXT;
    const std::size_t bytes = stored_bytes(record);
    if (bytes > entry::kRecordBytesMax) {
      return fail(Errc::kLimit,
                  fmt::format("the transformed record has {} bytes; the limit is {} MiB", bytes, entry::kRecordBytesMax >> 20));
    }
    total_bytes += bytes;
    if (total_bytes > kOutputBytesMax)
      return fail(Errc::kLimit, fmt::format("one record became more than {} MiB of records", kOutputBytesMax >> 20));
    return {};
  }

  Plan plan_;
  RowSchemaReader* row_schemas_ = dynamic_cast<RowSchemaReader*>(plan_.decoder.get());
  RunOptions options_;
  TimestampUs now_;
  std::span<const RecordView> chunk_;
  std::size_t chunk_start_ = 0;
  std::uint64_t position_ = 0;  // of the first record of the run
  bool forgot_ = false;
  Arena arena_;         // reset after each chunk
  Arena output_arena_;  // reset after each record
  Events events_;       // in the order of their source records
  Events next_;
  std::vector<Result<bool>> selections_;  // one per event
  std::vector<Event*> selected_;
  std::vector<UnchangedList> unchanged_;         // one per record
  std::vector<SchemaCarrier::Input> described_;  // one per record
  std::vector<Originals> originals_;             // one per record
  std::vector<DerivedColumns> derived_;          // one per record
  std::vector<const RecordView*> emptied_;
  std::vector<Transformed> results_;
  std::vector<Output> outputs_;
  std::string encoded_;
  std::string_view encoding_;  // the setting to name if encode() fails
};

}  // namespace

Configured<std::unique_ptr<Chain>> Chain::create(std::string_view config_json, const ChainOptions& options) {
  auto plan = Plan::compile(config_json, options);
  if (!plan) return std::unexpected(plan.error());
  return std::make_unique<PlannedChain>(std::move(*plan));
}

}  // namespace sluice::transform
