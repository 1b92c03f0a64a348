// SPDX-License-Identifier: Apache-2.0
// The transform that converts between time formats.
#include <fmt/format.h>

#include "runtime/transform/instant.hpp"
#include "runtime/transform/parsers/scanner.hpp"
#include "runtime/transform/steps/field_derivation.hpp"
#include "runtime/transform/steps/record_facts.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

std::vector<std::string_view> read_time_format_names(Options& options, std::string_view key, const Path& path) {
  const bool is_record_time = path.text() == "$timestamp";
  std::vector<std::string_view> names = options.texts(key);
  if (names.empty()) {
    if (options.find(key) != nullptr) options.reject(key, fmt::format("\"{}\" must list at least one time format", key));
    names.emplace_back(is_record_time ? "unix_us" : "rfc3339");
  }
  for (const std::string_view name : names) {
    if (is_record_time && name != "unix_us")
      options.reject(key, fmt::format("$timestamp is always unix_us; remove \"{}\" or use another field", key));
    if (const auto problem = TimeFormat(name).problem(key == "from"); !problem.empty()) options.reject(key, std::string(problem));
  }
  return names;
}

// A zone that none of the formats can use is refused, because its user expects it to change the result.
TimeZone read_time_zone(Options& options, std::string_view key, std::span<const std::string_view> formats) {
  const auto zone = TimeZone::load(options.text(key));
  if (!zone) options.reject(key, zone.error().message());
  const bool reading = key == "timezone";
  const auto ignores_zone = [&](std::string_view name) { return name.starts_with("unix") || (reading && name == "rfc3339"); };
  if (options.text(key) != "UTC" && std::ranges::all_of(formats, ignores_zone)) {
    options.reject(key, reading ? R"("timezone" is for local times; set "from" to a pattern such as "%FT%T", or use "to_timezone")"
                                : R"(a Unix time has no zone; remove "to_timezone")");
  }
  return zone.value_or(TimeZone());
}

bool is_empty_time(const Value& value) {
  return !value.is_container() && trim_blanks(value.text()).empty();
}

class TimeConverter {
 public:
  TimeConverter(Options& options, const Path& source, const Path& target) {
    const auto from = read_time_format_names(options, "from", source);
    const auto to = read_time_format_names(options, "to", target);
    for (const std::string_view name : from) from_.emplace_back(name);
    to_ = TimeFormat(to.front());
    mismatch_ = fmt::format("the value is not a time in the format \"{}\" between the years 1 and 9999", fmt::join(from, "\" or \""));
    rules_.zone = read_time_zone(options, "timezone", from);
    to_zone_ = read_time_zone(options, "to_timezone", to);
    using enum LocalTimeRules::Repeated;
    const std::string_view repeated = options.text("repeated_hour");
    rules_.repeated = repeated == "earlier" ? kEarlier : repeated == "later" ? kLater : repeated == "nearest" ? kNearest : kFail;
    rules_.shift_skipped = options.text("skipped_hour") == "shift";
  }

  [[nodiscard]] Result<Value> convert(const Value& value, const Event& event, Arena& arena) const {
    if (is_empty_time(value)) return Value();
    const std::string_view text = trim_blanks(value.text());
    const std::int64_t reference = record_time_us(event) / 1'000'000;
    for (const TimeFormat& format : from_) {
      SLUICE_TRY(const auto time, format.try_read(text, rules_, reference));
      if (time) return to_.write(*time, arena, to_zone_);
    }
    return fail(Errc::kDecode, mismatch_);
  }

 private:
  std::vector<TimeFormat> from_;
  TimeFormat to_{"rfc3339"};
  LocalTimeRules rules_;
  TimeZone to_zone_;
  std::string mismatch_;
};

StepPtr make_timestamp(Options& options) {
  const FieldDerivation fields(options, options.text("target", options.text("field")));
  const TimeConverter converter(options, fields.source(), fields.target());
  return editing_step([fields, converter](Event& event, Arena& arena) -> Result<void> {
    if (fields.target().text() == "$timestamp") {
      // A record always has a time, so it keeps the one that it has.
      const Value* const value = fields.source().peek(event, arena);
      if (value != nullptr && is_empty_time(*value)) return {};
    }
    const auto convert = [&](Value& value) -> Result<void> {
      SLUICE_TRY(value, converter.convert(value, event, arena));
      return {};
    };
    // A time cannot be merged, so it replaces the payload.
    return fields.merges() ? fields.source().convert_to(fields.target(), event, arena, convert) : fields.apply(event, arena, convert);
  });
}

}  // namespace

StepTypes time_steps() {
  using enum config::Kind;
  return {
      {"timestamp",
       {required_key("field"), optional_key("target"), optional_key("from", kArray), optional_key("to"),
        optional_key("timezone", kString, R"("UTC")"), optional_key("to_timezone", kString, R"("UTC")"),
        choice_key("repeated_hour", {"fail", "earlier", "later", "nearest"}), choice_key("skipped_hour", {"fail", "shift"})},
       from_options(make_timestamp)},
  };
}

}  // namespace sluice::transform
