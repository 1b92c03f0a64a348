// SPDX-License-Identifier: Apache-2.0
#include "codec/value/json.hpp"
#include "runtime/transform/instant.hpp"
#include "runtime/transform/parsers/parsers.hpp"
#include "runtime/transform/parsers/scanner.hpp"

namespace sluice::transform {
namespace {

Value container_entry(Value time, Value stream, bool partial, std::string_view message, Arena& arena) {
  Value parsed = Value::object();
  parsed.append(arena, "time", time);
  parsed.append(arena, "stream", stream);
  parsed.append(arena, "partial", Value::boolean(partial));
  parsed.append(arena, "message", Value::string(message));
  return parsed;
}

Result<Value> parse_docker_log(std::string_view line, Arena& arena) {
  SLUICE_TRY(const Value json, parse_json(line, arena));
  const Value* const log = json.find("log");
  const Value* const stream = json.find("stream");
  const Value* const time = json.find("time");
  if (log == nullptr || !log->is(Kind::kString) || stream == nullptr || time == nullptr) {
    return fail(Errc::kDecode, "invalid Docker log line: expected the fields log, stream and time");
  }
  const bool partial = !log->text().ends_with('\n');
  Value parsed = container_entry(*time, *stream, partial, partial ? log->text() : without_line_end(log->text()), arena);
  if (const Value* const attributes = json.find("attrs")) parsed.append(arena, "attrs", *attributes);
  return parsed;
}

}  // namespace

Result<Value> parse_container_log(std::string_view line, Arena& arena) {
  if (line.starts_with('{')) return parse_docker_log(line, arena);
  Scanner in{line};
  const std::string_view time = in.word();
  const std::string_view stream = in.word();
  const std::string_view tag = Scanner{in.word()}.until(":");
  if ((stream != "stdout" && stream != "stderr") || (tag != "F" && tag != "P") || !TimeFormat("rfc3339").read(time)) {
    return fail(Errc::kDecode, "invalid container log line: expected Docker's JSON or CRI's \"TIME stdout|stderr F|P MESSAGE\"");
  }
  return container_entry(Value::string(time), Value::string(stream), tag == "P", in.rest, arena);
}

}  // namespace sluice::transform
