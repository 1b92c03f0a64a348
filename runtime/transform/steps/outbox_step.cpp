// SPDX-License-Identifier: Apache-2.0
// The route_outbox transform, which turns each row that is inserted into an outbox table into a message.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>

#include <sluice/base64.hpp>
#include <sluice/change/headers.hpp>
#include <sluice/time/time_parser.hpp>

#include "codec/value/json.hpp"
#include "runtime/base/text.hpp"
#include "runtime/changes/outbox_update.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/transform/connect_codec.hpp"
#include "runtime/transform/steps/step.hpp"
#include "sdk/src/debezium_records.hpp"

namespace sluice::transform {
namespace {

Value field_or_null(const Value& object, std::string_view name) {
  const Value* const found = object.find(name);
  return found != nullptr ? *found : Value();
}

std::optional<std::string> decode_bytea_text(std::string_view text) {
  if (!text.starts_with("\\x") || text.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  for (std::size_t i = 2; i < text.size(); i += 2) {
    unsigned byte = 0;
    const char* const end = text.data() + i + 2;
    if (std::from_chars(end - 2, end, byte, 16).ptr != end) return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

Error no_outbox_column(std::string_view name) {
  return {Errc::kDecode,
          fmt::format("the table has no column '{}'; name the outbox's columns in the step, or select its table with `when`", name)};
}

// The new row of a change event.
class OutboxRow {
 public:
  OutboxRow(Event& event, Arena& arena) : arena_(arena), row_(field_or_null(event.value, "after")), has_format_(!event.builtin_input) {
    for (const Field& header : field_or_null(event.metadata(arena), "headers").fields()) {
      if (header.name == cdc::kColumnsHeader || header.name == cdc::kConnectColumnsHeader)
        types_ = parse_json(header.value.text(), arena).value_or(Value());
    }
  }

  [[nodiscard]] const Value& value() const { return row_; }
  // False if the event does not describe its table.
  [[nodiscard]] bool table_lacks(std::string_view name) const { return types_.is(Kind::kObject) && types_.find(name) == nullptr; }

  // A binary column gives its bytes.
  [[nodiscard]] Result<Value> column(std::string_view name) const {
    const Value* const found = row_.find(name);
    if (found == nullptr) return fail(no_outbox_column(name));
    const auto bytes = found->is(Kind::kString) && may_be_binary(name) ? decode_bytea_text(found->text()) : std::nullopt;
    return bytes ? Value::bytes(arena_.copy(*bytes)) : found->clone(arena_);
  }

 private:
  [[nodiscard]] bool may_be_binary(std::string_view name) const {
    constexpr std::string_view kByteaOid = "17";
    const auto type = field_or_null(types_, name).items();  // type, modifier, is key, base type
    return type.empty() ? has_format_ : type[type.size() > 3 ? 3 : 0].text() == kByteaOid;
  }

  Arena& arena_;
  Value row_;
  Value types_;
  bool has_format_;
};

class OutboxRouter final : public Step {
 public:
  OutboxRouter(Options& options, const ChainOptions& chain)
      : topic_(options.text("topic"), options, "topic"),
        key_column_(options.text("key_column")),
        payload_column_(options.text("payload_column")),
        timestamp_column_(options.text("timestamp_column")),
        headers_(read_columns(options, "header_columns", "id")),
        envelope_(read_columns(options, "envelope_columns", "payload")),
        expands_json_(options.flag("expand_json")),
        tombstone_on_empty_(options.flag("tombstone_on_empty")),
        drops_updates_(options.text("updates") == "drop"),
        codec_(chain.codecs ? chain.codecs("connect_json", options, Direction::kDecode) : nullptr) {
    if (const auto valid = check_topic(topic_.sample()); !valid) options.reject("topic", valid.error().message());
    headers_.insert(headers_.begin(), {"id", options.get("id_column")});
  }

  Result<void> apply(Event& event, Arena& arena, Events& out) override {
    if (event.tombstone) return {};
    SLUICE_CHECK(unwrap(event, arena));
    const auto has = [&](std::string_view name) { return event.value.find(name) != nullptr; };
    if (event.tombstone || detail::is_debezium_metadata(event.value.fields().size(), has)) return {};
    const std::string_view op = field_or_null(event.value, "op").text();
    const OutboxRow row(event, arena);
    if (op == "t" && event.source->headers.find(cdc::kSkippedHeader)) {
      return fail(Errc::kDecode,
                  "the outbox table has no key, and its snapshot was interrupted, so a row that was inserted and deleted meanwhile may "
                  "have no message; give the table a primary key");
    }
    if (op == "t") return {};
    // The deletes and updates of another table must not vanish.
    if (row.table_lacks(payload_column_) && row.value().find(payload_column_) == nullptr) return fail(no_outbox_column(payload_column_));
    if (op == "d" || (op == "r" && event.source->headers.find(cdc::kRepeatHeader))) return {};
    if (op == "u" || event.source->headers.find(cdc::kOldKeyHeader))
      return drops_updates_ ? Result<void>() : fail(Errc::kDecode, std::string(changes::kOutboxUpdate));
    if (op != "c" && op != "r") return fail(Errc::kDecode, "the payload is not the change of a row: `op` must be c, r, u, d or t");
    Event message = event.with_value(row.value(), arena);
    SLUICE_CHECK(address(message, row, arena));
    SLUICE_CHECK(set_time(message, row, arena));
    SLUICE_CHECK(set_payload(message, row, arena));
    message.outbox_message = true;
    out.push_back(message);
    return {};
  }

 private:
  static std::vector<Field> read_columns(Options& options, std::string_view key, std::string_view reserved) {
    const Value table = options.get(key);
    const auto names_column = [](const Field& entry) { return !entry.name.empty() && entry.value.is(Kind::kString); };
    if ((!table.is(Kind::kNull) && !table.is(Kind::kObject)) || !std::ranges::all_of(table.fields(), names_column))
      options.reject(key, fmt::format(R"("{}" must map names to columns, such as {{ eventType = "type" }})", key));
    if (table.find(reserved) != nullptr) options.reject(key, fmt::format(R"(the name "{0}" is taken; set {0}_column instead)", reserved));
    return {table.fields().begin(), table.fields().end()};
  }

  // Replaces a {schema, payload} document by its converted payload.
  Result<void> unwrap(Event& event, Arena& arena) const {
    auto* const connect = dynamic_cast<ConnectCodec*>(codec_.get());
    if (connect == nullptr || event.value.find("schema") == nullptr || event.value.find("payload") == nullptr) return {};
    Value* const payload = field_or_null(field_or_null(event.value, "payload"), "after").find(payload_column_);
    const Value written = payload != nullptr ? *payload : Value();
    SLUICE_TRY(event.value, connect->convert(event.value, arena));
    // The conversion parses a JSON column, which is up to expand_json.
    if (payload != nullptr && payload->is_container()) *payload = written;
    event.tombstone = event.value.is(Kind::kNull);
    connect->describe_change(event, arena);
    return {};
  }

  Result<void> address(Event& message, const OutboxRow& row, Arena& arena) const {
    SLUICE_TRY(const auto topic, topic_.render(message, arena));
    SLUICE_CHECK(check_topic(topic));
    SLUICE_TRY(const Value key, key_column_.empty() ? Result<Value>(Value()) : row.column(key_column_));
    Value& metadata = message.metadata(arena);
    Value headers = Value::object();
    for (const Field& header : field_or_null(metadata, "headers").fields()) {
      if (!changes::is_protocol_header(header.name)) headers.append(arena, header.name, header.value);
    }
    for (const Field& header : headers_) {
      SLUICE_TRY(const Value value, row.column(header.value.text()));
      headers.set(arena, header.name, value.is(Kind::kBytes) ? Value::string(arena.copy(base64_encode(value.text()))) : value);
    }
    metadata.set(arena, "topic", Value::string(topic));
    metadata.set(arena, "key", key);
    metadata.set(arena, "headers", headers);
    return {};
  }

  Result<void> set_time(Event& message, const OutboxRow& row, Arena& arena) const {
    if (timestamp_column_.empty()) return {};
    SLUICE_TRY(const Value value, row.column(timestamp_column_));
    if (value.is(Kind::kNull)) return {};
    auto time = parse_rfc3339_time(value.text());
    if (!time) time = parse_rfc3339_time(fmt::format("{}Z", value.text()));
    if (!time) {
      return fail(Errc::kDecode,
                  fmt::format("the column '{}' holds \"{}\", which is not a date with a time; choose another timestamp_column",
                              timestamp_column_, clean_text(value.text(), 40)));
    }
    message.metadata(arena).set(arena, "timestamp", Value::integer(arena, (time->seconds * 1'000'000) + (time->nanoseconds / 1000)));
    return {};
  }

  Result<void> set_payload(Event& message, const OutboxRow& row, Arena& arena) const {
    SLUICE_TRY(Value payload, row.column(payload_column_));
    if (expands_json_ && payload.is(Kind::kString)) {
      if (const auto parsed = parse_json(payload.text(), arena); parsed && parsed->is_container()) payload = *parsed;
    }
    const std::string_view blanks = payload.is(Kind::kBytes) ? "" : " \t\r\n";
    const bool is_empty = !payload.is_container() && payload.text().find_first_not_of(blanks) == std::string_view::npos;
    message.tombstone = tombstone_on_empty_ ? is_empty : payload.is(Kind::kNull) && envelope_.empty();
    message.value = message.tombstone ? Value() : payload;
    if (message.tombstone || envelope_.empty()) return {};
    message.value = Value::object();
    message.value.append(arena, "payload", payload);
    for (const Field& field : envelope_) {
      SLUICE_TRY(const Value value, row.column(field.value.text()));
      message.value.append(arena, field.name, value);
    }
    return {};
  }

  TextTemplate topic_;
  std::string_view key_column_;
  std::string_view payload_column_;
  std::string_view timestamp_column_;
  std::vector<Field> headers_;  // each value names a column
  std::vector<Field> envelope_;
  bool expands_json_;
  bool tombstone_on_empty_;
  bool drops_updates_;
  std::unique_ptr<Codec> codec_;
};

}  // namespace

StepTypes outbox_steps() {
  using enum config::Kind;
  return {{"route_outbox",
           {optional_key("topic", kString, R"("outbox.event.{aggregatetype}")"), optional_key("id_column", kString, R"("id")"),
            optional_key("key_column", kString, R"("aggregateid")"), optional_key("payload_column", kString, R"("payload")"),
            optional_key("timestamp_column"), optional_key("header_columns", kMap), optional_key("envelope_columns", kMap),
            optional_key("expand_json", kBool, "true"), optional_key("tombstone_on_empty", kBool, "false"),
            choice_key("updates", {"fail", "drop"})},
           [](Options& options, const ChainOptions& chain) -> StepPtr { return std::make_unique<OutboxRouter>(options, chain); }}};
}

}  // namespace sluice::transform
