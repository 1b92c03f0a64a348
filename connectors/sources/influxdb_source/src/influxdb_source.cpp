// SPDX-License-Identifier: Apache-2.0
// Reads a measurement in order of time, and finds late points by counting. See docs/adr/0109-bookmarks.md.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/http/api.hpp>
#include <sluice/paging/counted_source.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/plugin.hpp>
#include <sluice/settings/times.hpp>
#include <sluice/time/time_parser.hpp>

namespace sluice::influxdb_source {
namespace {

constexpr Code kCodes[] = {
    {"influxdb.query_failed", CodeKind::kRetry, "InfluxDB reported an error or a partial result. The source keeps its position."},
    {"influxdb.backfill", CodeKind::kConflict,
     "Points were written too late to be read, or the check for them failed. To read them, set `since` to their start and run `sluice "
     "state reset`. The check counts the older values at each start, and then for 1% of the time. Each poll also counts the values within "
     "`lookback`; lower it if that loads the server."},
    {"influxdb.no_measurement", CodeKind::kNotFound, "The measurement has no points yet."}};

struct Settings : HttpApiSettings {
  std::string database;
  std::string retention_policy;
  std::string measurement;
  DateTimeSetting since;
  Duration delay{};
  Duration lookback{};
  std::uint32_t page_size = 0;
  Duration poll_interval{};

  static void bind(Binding<Settings>& b) {  // NOLINT(bugprone-derived-method-shadowing-base-method)
    using namespace std::chrono_literals;
    bind_api(b);
    b.required("database", &Settings::database, {1, 1024}, "Database, or the name of a bucket.");
    b.optional("retention_policy", &Settings::retention_policy, "", "Retention policy. Empty means the database's default.");
    b.required("measurement", &Settings::measurement, {1, 1024}, "Measurement to read.");
    b.optional("since", &Settings::since, {}, "Ignore points before this date or time.");
    b.optional("delay", &Settings::delay, 20s, {0s, 8760h}, "Age at which a point is read. A one-off job does not wait.");
    b.optional("lookback", &Settings::lookback, 15min, {0s, CountedSource::kLookbackMax},
               "How long after `delay` a late point is still found.");
    b.optional("page_size", &Settings::page_size, 5000, {2, 1'000'000}, "Points per request, unless more share one time.");
    b.optional("poll_interval", &Settings::poll_interval, 10s, {10ms, 24h}, "Wait after all points have been read.");
    b.normalize([](Settings& settings) { require_several_requests(settings.max_requests_per_second); });
  }
};

std::string identifier(std::string_view name) {
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' || c == '\\' || c == '\n' ? "\\" : "").push_back(c == '\n' ? 'n' : c);
  return quoted + '"';
}

JsonValue series_of(const JsonResponse& response) {
  return json_element(json_element(response.json()["results"])["series"]);
}

class InfluxdbSource final : public CountedSource {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "influxdb_source", .summary = "Reads an InfluxDB measurement"};

  InfluxdbSource(const Settings& settings, Context& context)
      : CountedSource(context, {.poll_interval = settings.poll_interval,
                                .delay = settings.delay,
                                .lookback = settings.lookback,
                                .backfill_code = "influxdb.backfill"}),
        settings_(settings),
        api_(settings, context),
        from_(" FROM " + (settings.retention_policy.empty() ? "" : identifier(settings.retention_policy) + '.') +
              identifier(settings.measurement)) {}

 protected:
  void connect() override {
    check_connectivity(context(), settings_.connect.policy(), [this] { refresh(); });
  }

  WindowCounts count_windows(std::int64_t from, std::int64_t to) override {
    return count_values(between(from, to) + " GROUP BY time(10s) fill(none)");
  }

  std::int64_t count_range(std::int64_t from, std::int64_t to) override {
    const WindowCounts counts = count_values(between(from, to));
    return counts.empty() ? 0 : counts.begin()->second;
  }

  // A page shrinks while its response is too large, and grows back afterwards.
  std::vector<Item> read(std::int64_t& from, std::int64_t to) override {
    for (limit_ = std::min<std::size_t>(2 * limit_, settings_.page_size);; limit_ /= 2) {
      try {
        return read_page(from, to, limit_);
      } catch (const ConnectorError& error) {
        if (error.outcome().code != "http.invalid_response" || limit_ < 4) throw;
      }
    }
  }

  // A field can have another type in each shard. `SELECT *` then rounds its integers, and omits its strings and booleans.
  void refresh() override {
    const JsonResponse response = query("SHOW FIELD KEYS" + from_);
    std::multimap<std::string, std::string> types;
    for (const JsonValue row : series_of(response)["values"]) types.emplace(json_element(row).text(), json_element(row, 1).text());
    select_ = "SELECT *";
    floats_.clear();
    for (const auto& [field, type] : types) {
      if (type == "float") floats_.insert(field);
      if (types.count(field) == 1 || type == "float") continue;
      const std::string alias = std::string(field).append("::").append(type);
      select_.append(", ").append(identifier(field)).append("::").append(type).append(" AS ").append(identifier(alias));
      aliases_[alias] = field;
    }
    for (const auto& [field, type] : types) {
      if (type == "integer" || type == "unsigned") floats_.erase(field);
    }
    if (!types.empty()) return context().clear_condition("influxdb.no_measurement");
    context().set_condition({.code = "influxdb.no_measurement",
                             .severity = Severity::kInfo,
                             .text = "the measurement " + settings_.measurement + " has no points"});
  }

 private:
  static std::int64_t time_of(JsonValue row) {
    const auto time = parse_rfc3339_time(json_element(row).text());
    if (time && std::abs(time->seconds) <= kTimeMax / kSecond) return (time->seconds * kSecond) + time->nanoseconds;
    throw ConnectorError("http.invalid_response", "a point has the invalid time \"" + std::string(json_element(row).text()) + '"');
  }

  WindowCounts count_values(const std::string& clauses) {
    const JsonResponse response = query("SELECT count(*)" + clauses);
    WindowCounts counts;
    for (const JsonValue row : series_of(response)["values"]) {
      for (const JsonValue value : row) counts[time_of(row)] += value.as_int64().value_or(0);
    }
    return counts;
  }

  // Returns the next points before `to`, and moves `from` past them. Points with one time have no order, so no page ends among them.
  std::vector<Item> read_page(std::int64_t& from, std::int64_t to, std::size_t limit) {
    const JsonResponse response = query(select_ + between(from, to) + " LIMIT " + std::to_string(limit));
    const JsonValue series = series_of(response);
    std::vector<JsonValue> rows;
    for (const JsonValue row : series["values"]) rows.push_back(row);
    const std::int64_t end = rows.size() < limit ? to : time_of(rows.back());
    if (!rows.empty() && time_of(rows.front()) == end) return read_page(from, to, 2 * limit);
    std::vector<Item> items;
    for (const JsonValue row : rows) {
      if (const std::int64_t time = time_of(row); time < end)
        items.push_back({.payload = object_of(series["columns"], row), .format = Format::kJson, .event_time_us = time / 1000});
    }
    from = end;
    return items;
  }

  [[nodiscard]] std::string object_of(JsonValue columns, JsonValue row) const {
    const auto rounded = [](JsonValue number) { return std::strtod(std::string(number.text()).c_str(), nullptr); };
    std::vector<std::pair<std::string_view, JsonValue>> members;
    for (auto column = columns.begin(), value = row.begin(); column != columns.end() && value != row.end(); ++column, ++value) {
      if ((*value).is_null()) continue;
      const auto alias = aliases_.find((*column).text());
      const std::string_view name = alias == aliases_.end() ? (*column).text() : std::string_view(alias->second);
      const auto cast =
          alias == aliases_.end() ? members.end() : std::ranges::find(members, name, [](const auto& member) { return member.first; });
      if (cast == members.end()) {
        members.emplace_back(name, *value);
      } else if (rounded(cast->second) == rounded(*value)) {
        cast->second = *value;
      }
    }
    std::string json;
    for (const auto& [name, value] : members) {
      value.append_json(json.append(json.empty() ? "{" : ",").append(quote_json(name)).append(":"));
      // The server writes 20.0 as 20.
      if (value.kind() == JsonKind::kNumber && floats_.contains(name) && value.text().find_first_of(".eE") == std::string_view::npos)
        json += ".0";
    }
    return json + '}';
  }

  [[nodiscard]] std::string between(std::int64_t from, std::int64_t to) const {
    if (const auto& since = settings_.since.value)
      from = std::max(from, std::clamp<std::int64_t>(since->time_since_epoch().count(), -kTimeMax / 1000, kTimeMax / 1000) * 1000);
    return from_ + " WHERE time >= " + std::to_string(from) + " AND time < " + std::to_string(to);
  }

  // One large chunk is not cut at the server's max-row-limit. Errors come with status 200.
  JsonResponse query(const std::string& statement) {
    JsonResponse response =
        api_.get_json("/query", {{"db", settings_.database}, {"q", statement}, {"chunked", "true"}, {"chunk_size", "100000000"}});
    const JsonValue result = json_element(require_array(response.json(), "results"));
    if (result["error"].exists()) throw ConnectorError("influxdb.query_failed", "the query failed: " + require_text(result, "error"));
    if (!result.exists() || result["partial"].as_bool() == true || series_of(response)["partial"].as_bool() == true) {
      throw ConnectorError("influxdb.query_failed", "the server returned a partial result", {.hint = "lower `page_size`"});
    }
    return response;
  }

  Settings settings_;
  HttpApi api_;
  std::string from_;
  std::string select_;
  std::size_t limit_ = settings_.page_size;
  std::map<std::string, std::string, std::less<>> aliases_;  // of the fields with several types
  std::set<std::string, std::less<>> floats_;                // the fields whose numbers are all floats
};

}  // namespace
}  // namespace sluice::influxdb_source

SLUICE_PLUGIN("influxdb_source", SLUICE_SDK_VERSION, sluice::influxdb_source::InfluxdbSource);
SLUICE_CODES(sluice::influxdb_source::kCodes);
