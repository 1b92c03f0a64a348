// SPDX-License-Identifier: Apache-2.0
// Feeds the input to every transform parser. If it has two lines, the first is also used as a list of transforms for the second.
// Whatever is accepted must give JSON that reads back unchanged.
#include <sluice/abi/record.h>

#include <algorithm>
#include <cstdlib>
#include <sluice/utf8.hpp>

#include "codec/value/json.hpp"
#include "runtime/transform/chain.hpp"
#include "runtime/transform/events/event_rule.hpp"
#include "runtime/transform/events/log_line.hpp"
#include "runtime/transform/instant.hpp"
#include "runtime/transform/lookup/lookup_table.hpp"
#include "runtime/transform/parsers/grok.hpp"
#include "runtime/transform/parsers/parsers.hpp"

namespace sluice::transform {
namespace {

void require_stable(std::string_view json) {
  Arena arena;
  std::string again;
  const auto value = parse_json(json, arena);
  if (!value || !write_json(*value, again) || again != json) std::abort();
}

void fuzz_parsers(std::string_view text) {
  Arena arena;
  const auto check = [](const Result<Value>& value) {
    if (std::string json; value && write_json(*value, json)) require_stable(json);
  };
  check(parse_json(text, arena));
  if (!is_utf8(text)) return;
  for (const auto parse : {parse_logfmt, parse_access_log, parse_container_log}) check(parse(text, arena));
  for (const bool has_hostname : {true, false}) check(parse_syslog(text, arena, has_hostname));
  check(parse_key_value(text, {}, arena));
  check(parse_key_value(text, {.field_separator = ", ", .value_separator = ":", .bare_words = KeyValueSyntax::BareWords::kAppend}, arena));
  for (const char* const name : {"rfc3339", "unix", "unix_ns"}) {
    const TimeFormat format(name);
    if (const auto time = format.read(text); time && !format.read(format.write(*time, arena).text())) std::abort();
  }
}

// Uses the first line as a time pattern and as a grok pattern for the rest.
void fuzz_patterns(std::string_view pattern, std::string_view text) {
  if (!is_utf8(pattern) || !is_utf8(text)) return;
  Arena arena;
  static const LocalTimeRules kRules{.zone = TimeZone::load("Australia/Lord_Howe").value(), .repeated = LocalTimeRules::Repeated::kNearest};
  if (const TimeFormat format(pattern); format.problem(/*reading=*/true).empty()) {
    if (const auto time = format.try_read(text, kRules, 1'700'000'000).value_or(std::nullopt)) {
      const TimeFormat rfc3339("rfc3339");
      if (rfc3339.read(rfc3339.write(*time, arena, kRules.zone).text()).value().seconds != time->seconds) std::abort();
      if (format.problem(/*reading=*/false).empty() && !is_utf8(format.write(*time, arena, kRules.zone).text())) std::abort();
    }
  }
  if (const auto grok = Grok::compile(pattern, {{"TEXT", text}})) {
    const auto value = grok->match(text, arena).value_or(std::nullopt);
    if (std::string json; value && write_json(*value, json)) require_stable(json);
  }
}

constexpr std::string_view kLogEvents = R"({"origin":{"file":"$key"},"extend_objects":"logs","extend_parsed":true})";

// A valid JSON line stays valid and keeps its own fields. A parser's event is valid JSON too.
void fuzz_log_events(std::string_view text) {
  RecordView record;
  record.key = as_bytes(std::string_view("app.log"));
  record.payload = as_bytes(text);
  record.format = SLUICE_FORMAT_TEXT;
  Arena arena;
  static const auto kRule = EventRule::for_sink(kLogEvents);
  const RecordView extended = kRule->apply(record, TimestampUs(1), arena);
  if (const auto line = parse_json(text, arena); line && line->is(Kind::kObject)) {
    const auto event = parse_json(as_text(*extended.payload), arena);
    if (!event || find_in_any_case(*event, "file") == nullptr || find_in_any_case(*event, "timestamp") == nullptr) std::abort();
    for (const Field& field : line->fields()) {
      if (event->find(field.name) == nullptr || event->find(field.name)->text() != field.value.text()) std::abort();
    }
  }
  static const auto kChain = Chain::create(R"({"event":)" + std::string(kLogEvents) + R"(,"output_format":"json","transforms":[
      {"type":"parse_container_log","on_error":"pass"},{"type":"parse_syslog","on_error":"pass"},
      {"type":"parse_json","on_error":"pass"},{"type":"parse_logfmt","field":"message","target":".","on_error":"pass"}]})");
  kChain.value()->run({&record, 1}, {.topic = "in"}, [](std::size_t, const Transformed& result) {
    for (const Output& output : result.outputs) require_stable(as_text(*output.record.payload));
  });
}

void fuzz_lookup_table(std::string_view bytes) {
  const auto table = LookupTable::read(bytes, {.key_column = "id"});
  if (table && !table->find("1").empty() && !std::ranges::all_of(table->find("1"), is_utf8)) std::abort();
}

void fuzz_chain(std::string_view steps, std::string_view payload) {
  if (steps.contains("lookup")) return;  // it would open the file that the input names
  const auto chain = Chain::create(R"({"transforms":[)" + std::string(steps) + R"(],"output_format":"json"})", {.jq_worker = "/dev/null"});
  if (!chain) return;
  std::vector<RecordView> records(2);  // the second is a tombstone
  records[0].payload = as_bytes(payload);
  (*chain)->run(records, {.topic = "in", .trace = true}, [](std::size_t, const Transformed& result) {
    if (result.failure && !result.outputs.empty()) std::abort();
    for (const Output& output : result.outputs) {
      if (output.record.payload) require_stable(as_text(*output.record.payload));
    }
  });
}

}  // namespace
}  // namespace sluice::transform

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's entry point
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  sluice::transform::fuzz_parsers(text);
  sluice::transform::fuzz_log_events(text);
  sluice::transform::fuzz_lookup_table(text);
  if (const std::size_t end = text.find('\n'); end != std::string_view::npos) {
    sluice::transform::fuzz_patterns(text.substr(0, end), text.substr(end + 1));
    sluice::transform::fuzz_chain(text.substr(0, end), text.substr(end + 1));
  }
  return 0;
}
