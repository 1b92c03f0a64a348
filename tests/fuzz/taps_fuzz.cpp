// SPDX-License-Identifier: Apache-2.0
// The first line of the input is the output of discovery, and the others are the output of a run.
#include <cstdlib>

#include <sluice/utf8.hpp>

#include "connectors/lib/taps/column_value.hpp"
#include "connectors/lib/taps/secret_mask.hpp"
#include "connectors/sources/airbyte_source/src/airbyte_protocol.hpp"
#include "connectors/sources/singer_source/src/singer_protocol.hpp"

namespace {

using namespace sluice;

void require_object(std::string_view text) {
  try {
    taps::Message().parse(text);
  } catch (const RecordError&) {
    std::abort();
  }
}

class CheckingListener final : public taps::Listener {
  void record(taps::TapRecord record) override { require_object(record.payload.value_or("")); }
  // A value that a type accepts must be strict JSON afterwards.
  void row(const taps::Feed& feed, JsonValue data, taps::TapRecord record, std::string_view /*version*/) override {
    require_object(record.payload.value_or(""));
    require_object(taps::record_key(feed.id, feed.key, data, *this).value_or("{}"));
    for (const JsonValue value : data) {
      for (const std::uint32_t type : {oid::kBool, oid::kInt8, oid::kFloat8, oid::kNumeric, oid::kDate, oid::kTime, oid::kTimestamp,
                                       oid::kTimestampTz, oid::kUuid, oid::kBytea, oid::kJsonb, oid::kText}) {
        for (const std::uint32_t column : {type, oid::array_of(type)}) {
          const taps::ColumnValue cell = taps::column_value({.type = column}, value);
          if (cell.text ? !is_utf8(*cell.text) : !value.is_null() && cell.fit != values::Fit::kReplaced) std::abort();
        }
      }
    }
  }
  void activated(const taps::Feed& /*feed*/, std::string_view /*version*/) override {}
  void completed(const taps::Feed& /*feed*/) override {}
  void state_changed() override {}
  void log(LogLevel /*level*/, std::string_view /*text*/) override {}
  void warn(Condition /*warning*/) override {}
  void warn_of_records(Condition /*warning*/) override {}
  void clear_warning(const std::string& /*code*/, const std::string& /*subject*/) override {}
  void replace_config(std::string json) override { require_object(json); }
};

// The bytes of a member must have the value that the parser found.
void check_raw_members(const taps::Message& message) {
  for (const JsonValue member : message.root()) {
    const std::string wrapped = "{\"\":" + std::string(message.raw(member.key())) + "}";
    taps::Message again;
    require_object(wrapped);
    again.parse(wrapped);
    if (taps::as_payload(taps::to_json(again[""])) != taps::as_payload(taps::to_json(message[member.key()]))) std::abort();
  }
}

template <typename Protocol, typename Settings>
void play(std::string_view text) {
  Settings settings;
  settings.select = {"*"};
  Protocol protocol(settings);
  CheckingListener listener;
  try {
    (void)protocol.begin_discovery();
    for (bool discovering = true; !text.empty(); discovering = false) {
      const std::string_view line = text.substr(0, text.find('\n'));
      text.remove_prefix(std::min(text.size(), line.size() + 1));
      taps::Message message;
      message.parse(line);
      check_raw_members(message);
      taps::SecretMask mask;
      mask.add_config(message.root());
      (void)mask.apply(line, 100);
      protocol.read(message, listener);
      if (!discovering) continue;
      if (protocol.end(true, listener)) return;
      std::vector<taps::Stream> streams = protocol.streams();
      taps::select_streams(settings, streams);
      protocol.configure(streams);
      std::set<std::string> running;
      for (const taps::Stream& stream : streams) {
        if (running.empty() || !protocol.runs_alone(stream)) running.insert(stream.name);
      }
      (void)protocol.begin_run(running);
    }
    (void)protocol.end(true, listener);
  } catch (const OutcomeError&) {  // NOLINT(bugprone-empty-catch): the state must be valid after a failure too
  }
  const std::string state = protocol.state();
  JsonDocument document;
  Protocol restored(settings);
  restored.restore(document.parse(state));
  if (restored.state() != state) std::abort();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  play<singer::SingerProtocol, singer::Settings>(text);
  play<airbyte::AirbyteProtocol, airbyte::Settings>(text);
  return 0;
}
