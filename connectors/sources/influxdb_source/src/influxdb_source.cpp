// SPDX-License-Identifier: Apache-2.0
// Reads a measurement in order of time, and finds late points by counting. See docs/adr/0109-bookmarks.md.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include <sluice/paging/api.hpp>
#include <sluice/paging/counted_source.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/plugin.hpp>
#include <sluice/settings/times.hpp>
#include <sluice/time/time_parser.hpp>

#include "point_format.hpp"
#include "query_api.hpp"

namespace sluice::influxdb_source {
namespace {

constexpr Code kCodes[] = {
    {"influxdb.query_failed", CodeKind::kRetry, "InfluxDB reported an error or a partial result. The source keeps its position."},
    {"influxdb.backfill", CodeKind::kConflict,
     "Points were written too late to be read, or the check for them failed. To read them, set `since` to their start and run `sluice "
     "state reset`. The check counts the older values at each start, and then for 1% of the time. Each poll also counts the values within "
     "`lookback`; lower it if that loads the server."},
    {"influxdb.repeated", CodeKind::kConflict, "The source has sent points again without a key, so a table may have them twice."},
    {"influxdb.renamed_tag", CodeKind::kConflict,
     "A new field has the name of a tag. Earlier rows have the tag in the column NAME, and later ones in NAME_1."},
    {"influxdb.no_measurement", CodeKind::kNotFound, "The measurement has no points yet, or its name is misspelt."}};

struct Settings : PagedApiSettings {
  std::string database;
  std::string retention_policy;
  std::string measurement;
  bool rows = false;
  bool warn_of_repeats = false;
  DateTimeSetting since;
  Duration delay{};
  Duration lookback{};

  static void bind(Binding<Settings>& b) {  // NOLINT(bugprone-derived-method-shadowing-base-method)
    using namespace std::chrono_literals;
    bind_api(b);
    b.required("database", &Settings::database, {1, 1024}, "Database, or the name of a bucket.");
    b.optional("retention_policy", &Settings::retention_policy, "", "Retention policy. Empty means the database's default.");
    b.required("measurement", &Settings::measurement, {1, 1024}, "Measurement to read.");
    b.optional("rows", &Settings::rows, false, "Send typed rows whose key is the time and the tags.");
    b.optional("warn_of_repeats", &Settings::warn_of_repeats, false, "Warn when points are sent again without a key.");
    b.optional("since", &Settings::since, {}, "Ignore points before this date or time.");
    b.optional("delay", &Settings::delay, 20s, {0s, 8760h}, "Age at which a point is read. A one-off job does not wait.");
    b.optional("lookback", &Settings::lookback, 15min, {0s, CountedSource::kLookbackMax},
               "How long after `delay` a late point is still found.");
    bind_paging(b, {.page_size = 5000, .poll_interval = 10s}, 1'000'000);
    b.normalize([](Settings& settings) { require_several_requests(settings.max_requests_per_second); });
  }
};

std::int64_t time_of(JsonValue row) {
  constexpr std::int64_t kSecond = CountedSource::kSecond;
  const auto time = parse_rfc3339_time(json_element(row).text());
  if (time && std::abs(time->seconds) <= CountedSource::kTimeMax / kSecond) return (time->seconds * kSecond) + time->nanoseconds;
  throw ConnectorError("http.invalid_response", "a point has the invalid time \"" + std::string(json_element(row).text()) + '"');
}

// All time is longer than a signed number can hold.
std::uint64_t length_of(std::int64_t from, std::int64_t to) {
  return static_cast<std::uint64_t>(to) - static_cast<std::uint64_t>(from);
}

class InfluxdbSource final : public CountedSource {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{
      .id = "influxdb_source", .summary = "Reads an InfluxDB measurement", .records = {.kind = RecordKind::kObjects}};

  InfluxdbSource(const Settings& settings, Context& context)
      : CountedSource(context, {.poll_interval = settings.poll_interval,
                                .delay = settings.delay,
                                .lookback = settings.lookback,
                                .backfill_code = "influxdb.backfill",
                                .has_keys = settings.rows,
                                .page_size = settings.page_size}),
        settings_(settings),
        api_(settings, settings.database, context),
        from_(" FROM " + (settings.retention_policy.empty() ? "" : identifier(settings.retention_policy) + '.') +
              identifier(settings.measurement)) {}

 protected:
  WindowCounts count_windows(std::int64_t from, std::int64_t to) override {
    WindowCounts counts;
    count_values(from, to, " GROUP BY time(10s) fill(none)", counts);
    return counts;
  }

  std::int64_t count_range(std::int64_t from, std::int64_t to) override {
    WindowCounts counts;
    count_values(from, to, "", counts);
    std::int64_t total = 0;
    for (const auto& [start, count] : counts) total += count;
    return total;
  }

  // The range of a page shrinks while it has too many files, and grows back afterwards.
  std::vector<Item> read(std::int64_t& from, std::int64_t to) override {
    for (;;) {
      const std::int64_t end = length_of(from, to) <= span_ ? to : from + static_cast<std::int64_t>(span_);
      try {
        std::vector<Item> items = read_page(from, end, current_page_size());
        if (from == end) span_ = span_ > INT64_MAX / 2 ? UINT64_MAX : 2 * span_;
        return items;
      } catch (const TooManyFiles&) {
        if (length_of(from, end) <= kSecond) throw;
        span_ = length_of(from, end) / 2;
      }
    }
  }

  void refresh() override {
    use(read_schema());
    if (!format_.schema().fields.empty()) return context().clear_condition("influxdb.no_measurement");
    // A running job may be waiting for the first point.
    context().set_condition({.code = "influxdb.no_measurement",
                             .severity = context().is_one_off() ? Severity::kWarning : Severity::kInfo,
                             .text = "the database " + settings_.database + " has no points in the measurement " + settings_.measurement,
                             .hint = "check `measurement`, which is case-sensitive; SHOW MEASUREMENTS lists the names"});
  }

  void on_repeat() override {
    if (settings_.rows || !settings_.warn_of_repeats) return;
    context().raise_condition(
        {.code = "influxdb.repeated",
         .text = "points of " + settings_.measurement + " are sent again without a key, so a table may count them twice",
         .hint = "load a new table with `rows = true`, or write `rows = false` if your table has its own key"});
  }

 private:
  MeasurementSchema read_schema() {
    MeasurementSchema schema;
    const JsonResponse fields = api_.run("SHOW FIELD KEYS" + from_);
    for (const JsonValue row : series_of(fields)["values"])
      schema.fields[std::string(json_element(row).text())].emplace(json_element(row, 1).text());
    if (!settings_.rows) return schema;
    const JsonResponse tags = api_.run("SHOW TAG KEYS" + from_);
    for (const JsonValue row : series_of(tags)["values"]) schema.tags.emplace(json_element(row).text());
    return schema;
  }

  void use(MeasurementSchema schema) { format_ = PointFormat(settings_.measurement, std::move(schema), settings_.rows); }

  // Adds to `counts`.
  void count_values(std::int64_t from, std::int64_t to, const char* grouping, WindowCounts& counts) {
    try {
      const JsonResponse response = api_.run("SELECT count(*)" + between(from, to) + grouping);
      for (const JsonValue row : series_of(response)["values"]) {
        for (const JsonValue value : row) counts[time_of(row)] += value.as_int64().value_or(0);
      }
    } catch (const TooManyFiles&) {
      if (length_of(from, to) <= kSecond) throw;
      count_values(from, std::midpoint(from, to), grouping, counts);
      count_values(std::midpoint(from, to), to, grouping, counts);
    }
  }

  // A point can bring a new tag or field at any time, and its key depends on which of the two that is.
  JsonResponse select_points(const std::string& clauses) {
    for (;;) {
      JsonResponse response = api_.run(format_.select() + clauses);
      MeasurementSchema::Names unknown = format_.unknown_columns(series_of(response)["columns"]);
      if (unknown.empty()) return response;
      MeasurementSchema schema = read_schema();
      const bool is_current = schema == format_.schema();
      if (is_current) schema.tags.merge(unknown);  // they are not fields
      use(std::move(schema));
      if (is_current) return response;
    }
  }

  void report_renamed_tag(const std::string& name) {
    context().raise_condition({.code = "influxdb.renamed_tag",
                               .subject = name,
                               .text = settings_.measurement + " has a new field " + name + ", so the column " + name +
                                       " has that field in new rows, and the tag of the same name in earlier rows",
                               .hint = "run `sluice state reset` to send every row again, with the tag in its own column"});
  }

  // A field takes its column from a tag of the same name. If the points before `from` have only the tag, they were sent before that.
  void check_shared_names(std::int64_t from) {
    const auto has_earlier_point = [&](const std::string& columns, const std::string& condition) {
      const JsonResponse found = api_.run("SELECT " + columns + between(-kTimeMax, from) + condition + " LIMIT 1");
      return json_element(series_of(found)["values"]).exists();
    };
    for (const std::string& name : format_.schema().tags) {
      if (!format_.schema().fields.contains(name) || checked_names_.contains(name)) continue;
      if (from > -kTimeMax && !has_earlier_point(identifier(name) + "::field", "") &&
          has_earlier_point("*", " AND " + identifier(name) + "::tag != ''")) {
        report_renamed_tag(name);
      }
      checked_names_.insert(name);
    }
  }

  // Returns the next points before `to`, and moves `from` past them. Points with one time have no order, so no page ends among them.
  std::vector<Item> read_page(std::int64_t& from, std::int64_t to, std::size_t limit) {
    const JsonResponse response = select_points(between(from, to) + " LIMIT " + std::to_string(limit));
    check_shared_names(from);
    const JsonValue series = series_of(response);
    std::vector<JsonValue> rows;
    for (const JsonValue row : series["values"]) rows.push_back(row);
    const std::int64_t end = rows.size() < limit ? to : time_of(rows.back());
    if (!rows.empty() && time_of(rows.front()) == end) return read_page(from, to, 2 * limit);
    std::vector<Item> items;
    PointFormat::KeyCounts keys;
    for (const JsonValue row : rows) {
      if (const std::int64_t time = time_of(row); time < end) items.push_back(format_.item_of(series["columns"], row, time, keys));
    }
    from = end;
    return items;
  }

  [[nodiscard]] std::string between(std::int64_t from, std::int64_t to) const {
    if (const auto& since = settings_.since.value)
      from = std::max(from, std::clamp<std::int64_t>(since->time_since_epoch().count(), -kTimeMax / 1000, kTimeMax / 1000) * 1000);
    return from_ + " WHERE time >= " + std::to_string(from) + " AND time < " + std::to_string(to);
  }

  Settings settings_;
  QueryApi api_;
  std::string from_;
  PointFormat format_;
  MeasurementSchema::Names checked_names_;  // that a tag and a field share
  std::uint64_t span_ = UINT64_MAX;         // the longest range of a page
};

}  // namespace
}  // namespace sluice::influxdb_source

SLUICE_PLUGIN("influxdb_source", SLUICE_SDK_VERSION, sluice::influxdb_source::InfluxdbSource);
SLUICE_CODES(sluice::influxdb_source::kCodes);
