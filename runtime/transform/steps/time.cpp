// SPDX-License-Identifier: Apache-2.0
// The transform that converts between time formats.
#include <fmt/format.h>

#include "runtime/transform/instant.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

TimeFormat read_time_format(Options& options, std::string_view key, const Path& path) {
  const bool is_record_time = path.text() == "$timestamp";
  const std::string_view name = options.text(key, is_record_time ? "unix_us" : "rfc3339");
  if (is_record_time && name != "unix_us")
    options.reject(key, fmt::format("$timestamp is always unix_us; remove \"{}\" or use another field", key));
  TimeFormat format(name);
  if (const auto problem = format.problem(key == "from"); !problem.empty()) options.reject(key, std::string(problem));
  return format;
}

StepPtr make_timestamp(Options& options) {
  const Path source(options.text("field"), options, "field");
  const Path target(options.text("target", source.text()), options, "target");
  const TimeFormat from = read_time_format(options, "from", source);
  const TimeFormat to = read_time_format(options, "to", target);
  return editing_step([source, target, from, to](Event& event, Arena& arena) -> Result<void> {
    const Value* const value = source.find(event, arena);
    if (value == nullptr || value->is(Kind::kNull)) return source.check_payload(event, arena);
    const auto time = from.read(value->text());
    if (!time) return fail(Errc::kDecode, fmt::format("field '{}': {}", source.text(), time.error().message()));
    return target.set(event, arena, to.write(*time, arena));
  });
}

}  // namespace

StepTypes time_steps() {
  return {
      {"timestamp",
       {required_key("field"), optional_key("target"), optional_key("from"), optional_key("to")},
       from_options(make_timestamp)},
  };
}

}  // namespace sluice::transform
