// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/jq_worker/interpreter.hpp"

#include <fmt/format.h>

#include <cstdlib>

#include "codec/value/json.hpp"
#include "runtime/transform/jq/protocol.hpp"
#include "runtime/transform/jq_worker/prelude.hpp"
#include "runtime/transform/jq_worker/unchanged_reads.hpp"
#include "runtime/transform/unchanged.hpp"

namespace sluice::jq_worker {
namespace {

std::string message_text(const Owned& message) {
  return std::string(Owned(message.kind() == JV_KIND_STRING ? message.copy() : jv_dump_string(message.copy(), 0)).text());
}

// Keeps the description and the line number, and drops the quoted source and the advice meant for a shell.
std::string tidy_compile_error(std::string_view raw) {
  std::string text(transform::take_line(raw));
  for (const std::string_view noise : {"jq: error: ", " (Unix shell quoting issues?)", " <top-level>,"}) {
    if (const std::size_t at = text.find(noise); at != std::string::npos) text.erase(at, noise.size());
  }
  if (text.ends_with(':')) text.replace(text.size() - 1, 1, " of the program");
  return "invalid jq program: " + text;
}

void keep_first_error(void* target, jv message) {
  auto& kept = *static_cast<std::string*>(target);
  const Owned owned(message);
  if (kept.empty()) kept = message_text(owned);
}

Error placeholder_was_read() {
  return {Errc::kDecode, fmt::format("the jq program reads a column, but {}", transform::kUnchangedHint)};
}

}  // namespace

Interpreter::Interpreter() : state_(jq_init()) {
  jq_set_nomem_handler(state_, [](void*) { std::_Exit(transform::kJqExitMemory); }, nullptr);
  jq_set_error_cb(state_, keep_first_error, &compile_error_);
  jq_set_input_cb(state_, nullptr, nullptr);
  jq_set_debug_cb(state_, nullptr, nullptr);
}

Result<void> Interpreter::compile(std::string_view program, bool metadata) {
  end_records();
  reset_placeholders(Placeholders::kIgnore);
  metadata_ = metadata;
  // A program that names the placeholder or the list of unchanged columns deals with them itself.
  guards_unchanged_ = !program.contains("unavailable_value") && !program.contains(".unchanged");
  if (jq_compile(state_, prelude(program, metadata).append(program).c_str()) == 0)
    return fail(Errc::kInvalidArgument, tidy_compile_error(compile_error_));
  return check_exact();  // the compiler folds constants
}

Result<void> Interpreter::run(std::string_view& request, std::string& reply) {
  transform::Arena& arena = begin_record();
  const std::string_view metadata_line = metadata_ ? transform::take_line(request) : "null";
  SLUICE_TRY(const auto payload, transform::parse_json(transform::take_line(request), arena));
  SLUICE_TRY(const auto metadata, transform::parse_json(metadata_line, arena));
  const auto start = [&](Placeholders mode) {
    reset_placeholders(mode);
    const jv input = metadata_ ? jv_array_append(jv_array_append(jv_array(), to_jv(metadata)), to_jv(payload)) : to_jv(payload);
    jq_start(state_, input, 0);
  };
  start(guards_unchanged_ ? Placeholders::kWatch : Placeholders::kIgnore);
  SLUICE_CHECK(write_outputs(reply));
  if (!has_placeholders()) return {};
  start(Placeholders::kWatchAsArrays);
  while (Owned(jq_next(state_)).kind() != JV_KIND_INVALID) {
  }
  if (take_placeholder_read()) return fail(placeholder_was_read());
  return {};
}

Result<void> Interpreter::write_outputs(std::string& reply) {
  const std::size_t size_max = reply.size() + transform::kJqOutputBytesMax;
  for (std::size_t count = 0;; ++count) {
    const Owned output(jq_next(state_));
    if (take_placeholder_read()) return fail(placeholder_was_read());
    if (output.kind() == JV_KIND_INVALID) {
      if (jv_invalid_has_msg(output.copy()) == 0) return check_exact();
      return fail(Errc::kDecode, "jq: " + message_text(Owned(jv_invalid_get_msg(output.copy()))));
    }
    if (count == transform::kFanOutMax) return fail(Errc::kLimit, fmt::format("jq made more than {} records from one", count));
    SLUICE_TRY(const auto value, from_jv(output));
    (void)take_placeholder_read();  // from_jv has read the output
    SLUICE_CHECK(transform::write_json(value, reply));
    reply += '\n';
    if (reply.size() > size_max)
      return fail(Errc::kLimit, fmt::format("jq made more than {} MiB from one record", transform::kJqOutputBytesMax >> 20));
  }
}

}  // namespace sluice::jq_worker
