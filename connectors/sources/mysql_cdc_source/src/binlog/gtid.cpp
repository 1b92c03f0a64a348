// SPDX-License-Identifier: Apache-2.0
#include "binlog/gtid.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "binlog/bytes.hpp"
#include "binlog/value_text.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kTagLengthMax = 32;

std::string series_text(const GtidSeries& series) {
  std::string out;
  append_uuid({reinterpret_cast<const char*>(series.uuid.data()), series.uuid.size()}, out);
  return series.tag.empty() ? out : out + ':' + series.tag;
}

}  // namespace

std::string Gtid::text() const {
  if (is_anonymous()) return "";
  return series.domain ? fmt::format("{}-{}-{}", *series.domain, server, number) : fmt::format("{}:{}", series_text(series), number);
}

std::optional<GtidSet> GtidSet::parse(std::string_view text) {
  std::string compact;
  for (const char c : text) {
    if (c != ' ' && c != '\n' && c != '\r') compact += sql::ascii_lower(c);
  }
  const bool is_mysql = compact.find(':') != std::string::npos;
  GtidSet set;
  for (std::string_view rest = compact; !rest.empty();) {
    const std::string_view part = take_until(rest, ',');
    if (!part.empty() && !(is_mysql ? set.parse_mysql(part) : set.parse_mariadb(part))) return std::nullopt;
  }
  return set;
}

bool GtidSet::parse_mariadb(std::string_view text) {
  const auto domain = parse_number<std::uint32_t>(take_until(text, '-'));
  const auto server = parse_number<std::uint32_t>(take_until(text, '-'));
  const auto number = parse_number(text);
  if (!domain || !server || !number) return false;
  ranges_.push_back({.series = {.domain = domain}, .last = *number, .server = *server});
  return true;
}

bool GtidSet::parse_mysql(std::string_view text) {
  GtidSeries series;
  std::string digits(take_until(text, ':'));
  std::erase(digits, '-');
  if (digits.size() != 2 * series.uuid.size() || digits.find_first_not_of("0123456789abcdef") != std::string::npos) return false;
  for (std::size_t i = 0; i < series.uuid.size(); ++i)
    std::from_chars(digits.data() + (2 * i), digits.data() + (2 * i) + 2, series.uuid[i], 16);
  while (!text.empty()) {
    std::string_view item = take_until(text, ':');
    if (!item.empty() && item.front() > '9') {
      if (item.size() > kTagLengthMax || item.find_first_not_of("abcdefghijklmnopqrstuvwxyz_0123456789") != std::string_view::npos)
        return false;
      series.tag = item;
      continue;
    }
    const auto first = parse_number(take_until(item, '-'));
    const auto last = item.empty() ? first : parse_number(item);
    if (!first || !last || *first == 0 || *last < *first || *last > INT64_MAX) return false;
    merge({.series = series, .first = *first, .last = *last});
  }
  return true;
}

void GtidSet::merge(const Range& range) {
  const auto at = std::ranges::partition_point(
      ranges_, [&](const Range& r) { return r.series == range.series ? r.last + 1 < range.first : r.series < range.series; });
  const auto end = std::find_if(at, ranges_.end(), [&](const Range& r) { return r.series != range.series || r.first > range.last + 1; });
  if (at == end) {
    ranges_.insert(at, range);
    return;
  }
  at->first = std::min(at->first, range.first);
  at->last = std::max((end - 1)->last, range.last);
  ranges_.erase(at + 1, end);
}

void GtidSet::add(const Gtid& gtid) {
  if (gtid.is_anonymous()) return;
  if (!gtid.series.domain) return merge({.series = gtid.series, .first = gtid.number, .last = gtid.number});
  const auto known = std::ranges::find(ranges_, gtid.series, &Range::series);
  (known == ranges_.end() ? ranges_.emplace_back() : *known) = {.series = gtid.series, .last = gtid.number, .server = gtid.server};
}

void GtidSet::add(const GtidSet& other) {
  for (const Range& range : other.ranges_) merge(range);
}

bool GtidSet::contains(const Gtid& gtid) const {
  return std::ranges::any_of(ranges_,
                             [&](const Range& r) { return r.series == gtid.series && r.first <= gtid.number && gtid.number <= r.last; });
}

bool GtidSet::contains(const GtidSet& other) const {
  return std::ranges::all_of(other.ranges_, [this](const Range& part) {
    return std::ranges::any_of(ranges_, [&](const Range& r) {
      return r.series == part.series && r.server == part.server && r.first <= part.first && r.last >= part.last;
    });
  });
}

std::string GtidSet::text() const {
  std::string out;
  const GtidSeries* previous = nullptr;
  for (const Range& range : ranges_) {
    if (range.series.domain) {
      sql::append_item(out, Gtid{range.series, range.last, range.server}.text(), ",");
      continue;
    }
    if (previous == nullptr || *previous != range.series) sql::append_item(out, series_text(range.series), ",");
    out += range.first == range.last ? fmt::format(":{}", range.first) : fmt::format(":{}-{}", range.first, range.last);
    previous = &range.series;
  }
  return out;
}

std::string GtidSet::wire_format() const {
  const bool tagged = std::ranges::any_of(ranges_, [](const Range& range) { return !range.series.tag.empty(); });
  std::string body;
  std::uint64_t count = 0;
  for (auto range = ranges_.begin(); range != ranges_.end(); ++count) {
    const GtidSeries& series = range->series;
    const auto end = std::find_if(range, ranges_.end(), [&](const Range& r) { return r.series != series; });
    body.append(series.uuid.begin(), series.uuid.end());
    if (tagged) body.append(1, static_cast<char>(series.tag.size() * 2)).append(series.tag);
    append_little(static_cast<std::uint64_t>(end - range), 8, body);
    for (; range != end; ++range) {
      append_little(range->first, 8, body);
      append_little(range->last + 1, 8, body);
    }
  }
  // With tags, the first and last byte of the count hold the format's number.
  std::string out;
  append_little(tagged ? (std::uint64_t{1} << 56U) | (count << 8U) | 1U : count, 8, out);
  return out + body;
}

}  // namespace sluice::mysql_cdc
