// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/time_zone.hpp"

#include <cctz/time_zone.h>
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <sluice/time/time_parser.hpp>

namespace sluice::transform {
namespace {

cctz::time_point<cctz::seconds> cctz_time(std::int64_t seconds) {
  return cctz::time_point<cctz::seconds>(cctz::seconds(seconds));
}

// cctz also opens paths, and remembers a failure until the process ends. So it is asked only for a zone whose file exists.
Result<cctz::time_zone> load_iana_zone(const std::string& name) {
  const char* const configured = std::getenv("TZDIR");
  const std::filesystem::path directory = configured != nullptr && *configured != '\0' ? configured : "/usr/share/zoneinfo";
  const auto is_file = [&](std::string_view zone) {
    std::error_code ignored;
    return std::filesystem::is_regular_file(directory / zone, ignored);
  };
  const auto allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '/' || c == '_' || c == '+' || c == '-'; };
  const bool is_name = std::ranges::all_of(name, allowed) && std::isupper(static_cast<unsigned char>(name[0])) != 0;
  if (cctz::time_zone zone; is_name && is_file(name) && cctz::load_time_zone(name, &zone)) return zone;
  if (is_name && !is_file("Etc/UTC")) {
    return fail(Errc::kNotFound, fmt::format("cannot load the time zone \"{}\": {} has no time zone database; install tzdata, or set TZDIR",
                                             name, directory.string()));
  }
  return fail(Errc::kInvalidArgument,
              fmt::format(R"(unknown time zone "{}"; use an IANA name such as "Europe/Berlin", or an offset such as "+02:00")", name));
}

}  // namespace

Result<TimeZone> TimeZone::load(std::string_view name) {
  TimeZone loaded;
  if (name == "UTC") return loaded;
  loaded.name_ = name;
  const auto fixed = parse_time_parts(name, "%z");
  SLUICE_TRY(const cctz::time_zone zone, fixed ? cctz::fixed_time_zone(cctz::seconds(*fixed->offset)) : load_iana_zone(loaded.name_));
  loaded.zone_ = std::make_shared<const cctz::time_zone>(zone);
  return loaded;
}

TimeZone TimeZone::local() {
  TimeZone loaded;
  loaded.zone_ = std::make_shared<const cctz::time_zone>(cctz::local_time_zone());
  loaded.name_ = loaded.zone_->name();
  return loaded;
}

TimeZone::Meanings TimeZone::meanings(std::int64_t local_seconds) const {
  if (!zone_) return {local_seconds, local_seconds};
  const auto found = zone_->lookup(cctz::civil_second(1970) + local_seconds);
  return {found.pre.time_since_epoch().count(), found.post.time_since_epoch().count()};
}

int TimeZone::offset_at(std::int64_t seconds) const {
  return zone_ ? zone_->lookup(cctz_time(seconds)).offset : 0;
}

std::string_view TimeZone::abbreviation_at(std::int64_t seconds) const {
  return zone_ ? zone_->lookup(cctz_time(seconds)).abbr : "UTC";
}

std::string TimeZone::format(const std::string& pattern, std::int64_t seconds) const {
  return cctz::format(pattern, cctz_time(seconds), zone_ ? *zone_ : cctz::utc_time_zone());
}

}  // namespace sluice::transform
