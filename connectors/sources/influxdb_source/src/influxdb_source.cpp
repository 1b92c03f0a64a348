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
#include <sluice/paging/json_response.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/plugin.hpp>
#include <sluice/settings/times.hpp>
#include <sluice/time/time_parser.hpp>

namespace sluice::influxdb_source {
namespace {

constexpr Code kCodes[] = {
    {"influxdb.query_failed", CodeKind::kRetry, "InfluxDB reported an error or a partial result. The source keeps its position."},
    {"influxdb.backfill", CodeKind::kConflict, "Points were written too late to be read, or the check for them failed."},
    {"influxdb.no_measurement", CodeKind::kNotFound, "The measurement has no points yet."}};

// All times are nanoseconds since 1970.
constexpr std::int64_t kSecond = 1'000'000'000;
constexpr std::int64_t kWindow = 10 * kSecond;
constexpr std::int64_t kTimeMax = 9'223'000'000 * kSecond;
constexpr Duration kLookbackMax = std::chrono::hours(24);
// The pause after counting the older values is so many times as long as the count took.
constexpr std::uint64_t kRecountPause = 100;

using WindowCounts = std::map<std::int64_t, std::int64_t, std::greater<>>;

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
    b.optional("lookback", &Settings::lookback, 15min, {0s, kLookbackMax}, "How long after `delay` a late point is still found.");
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

std::int64_t time_of(JsonValue row) {
  const auto time = parse_rfc3339_time(json_element(row).text());
  if (time && std::abs(time->seconds) <= kTimeMax / kSecond) return (time->seconds * kSecond) + time->nanoseconds;
  throw ConnectorError("http.invalid_response", "a point has the invalid time \"" + std::string(json_element(row).text()) + '"');
}

// The offsets are "top", up to which reads are planned; "count START" for each recent window; and a stack of planned reads, with its
// height in "reads" and the ranges in "from N" and "to N". "older" is the number of values before "floor", where the windows start.
class InfluxdbSource final : public PagedSource {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "influxdb_source", .summary = "Reads an InfluxDB measurement"};

  InfluxdbSource(const Settings& settings, Context& context)
      : PagedSource(context, {.poll_interval = settings.poll_interval, .bookmarks = true}),
        settings_(settings),
        api_(settings, context),
        from_(" FROM " + (settings.retention_policy.empty() ? "" : identifier(settings.retention_policy) + '.') +
              identifier(settings.measurement)) {}

 protected:
  void connect() override {
    check_connectivity(context(), settings_.connect.policy(), [this] { list_fields(); });
  }

  Page fetch(const PageRequest& request) override {
    Offsets offsets = offsets_from_token(request.page_token);
    Page page;
    if (offsets["reads"] <= 0) {
      offsets = plan(offsets);
      has_planned_ = true;
    } else {
      const std::string from = "from " + std::to_string(offsets["reads"]);
      const std::string to = "to " + std::to_string(offsets["reads"]);
      page.items = read(offsets[from], offsets[to], settings_.page_size);
      if (offsets[from] == offsets[to]) --offsets["reads"];
    }
    page.caught_up = has_planned_ && offsets["reads"] == 0;
    page.next_token = offsets_to_token(offsets);
    return page;
  }

 private:
  // Plans to read the new windows, and those whose counts have changed. Counting comes first, so a write during a read changes a count.
  Offsets plan(Offsets stored) {
    const auto whole_windows = [](std::chrono::nanoseconds time) { return time.count() / kWindow * kWindow; };
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const Duration span = context().is_one_off() ? std::min(settings_.delay + settings_.lookback, kLookbackMax) : settings_.lookback;
    const std::int64_t lookback = whole_windows(span + std::chrono::nanoseconds(kWindow - 1));
    const std::int64_t top = context().is_one_off() ? whole_windows(now) + kWindow : whole_windows(now - settings_.delay);
    // If the clock was set back, the windows above `top` are read again once they are due.
    const std::int64_t old_top = stored.contains("top") ? std::clamp(stored["top"], -kTimeMax, top) : -kTimeMax;
    WindowCounts counts;
    for (const auto& [from, to] :
         {std::pair(old_top - lookback - kWindow, old_top), std::pair(std::max(old_top, top - lookback - kWindow), top)}) {
      if (from == to || to == -kTimeMax) continue;
      counts.merge(count_values(between(from, to) + " GROUP BY time(10s) fill(none)"));
    }
    Offsets next{{"top", top}, {"reads", 0}};
    const auto add_read = [&](std::int64_t from, std::int64_t to) {
      const std::string number = std::to_string(++next["reads"]);
      next.insert({{"from " + number, from}, {"to " + number, to}});
    };
    if (old_top < top) add_read(old_top, top);
    for (const auto& [start, count] : counts) {
      const std::string name = "count " + std::to_string(start / kSecond);
      if (start < old_top && stored[name] != count) add_read(start, start + kWindow);
      next[name] = count;
    }
    if (next["reads"] > 0) list_fields();
    next["floor"] = stored.contains("floor") ? stored["floor"] : -kTimeMax;
    next["older"] = stored["older"];
    watch_older(next, counts, {old_top - lookback - kWindow, old_top}, top - lookback - kWindow);
    return next;
  }

  // Reports a rise in the number of values below the windows, and moves "floor" to `new_floor`. `counts` covers the range `counted`.
  void watch_older(Offsets& offsets, const WindowCounts& counts, std::pair<std::int64_t, std::int64_t> counted, std::int64_t new_floor) {
    const std::uint64_t start_ns = context().monotonic_ns();
    const bool is_due = start_ns >= recount_ns_;
    if (recount_failed_ && !is_due) return;
    std::int64_t& floor = offsets["floor"];
    std::int64_t& older = offsets["older"];
    try {
      const std::int64_t found = is_due ? total(-kTimeMax, floor) : older;
      if (found > older) {
        context().raise_condition(
            {.code = "influxdb.backfill",
             .text = "points were written too late for `lookback`, and may be missing; new values: " + std::to_string(found - older),
             .hint = "set `since` to the start of the backfill and run `sluice state reset`; if it recurs, raise `lookback`"});
      }
      older = found;
      if (floor == counted.first) {
        floor = std::min(new_floor, counted.second);
        for (const auto& [start, count] : counts) older += start < floor ? count : 0;
      }
      older += total(floor, new_floor) - total(new_floor, floor);
      floor = new_floor;
      recount_failed_ = false;
      context().clear_condition("influxdb.backfill", "check");
    } catch (const ConnectorError& error) {
      list_fields();           // throws if the whole server is failing
      recount_failed_ = true;  // a measurement that is too large to count is still read
      context().set_condition({.code = "influxdb.backfill",
                               .subject = "check",
                               .text = "cannot check for backfilled points: " + error.outcome().text,
                               .hint = "if it lasts, raise `timeout`, or set `since` so that fewer points are counted"});
    }
    if (is_due || recount_failed_) recount_ns_ = start_ns + ((kRecountPause + 1) * (context().monotonic_ns() - start_ns));
  }

  WindowCounts count_values(const std::string& clauses) {
    const JsonResponse response = query("SELECT count(*)" + clauses);
    WindowCounts counts;
    for (const JsonValue row : series_of(response)["values"]) {
      for (const JsonValue value : row) counts[time_of(row)] += value.as_int64().value_or(0);
    }
    return counts;
  }

  std::int64_t total(std::int64_t from, std::int64_t to) {
    if (from >= to) return 0;
    const WindowCounts counts = count_values(between(from, to));
    return counts.empty() ? 0 : counts.begin()->second;
  }

  // A field can have another type in each shard. `SELECT *` then rounds its integers, and omits its strings and booleans.
  void list_fields() {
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

  // Returns the next points before `to`, and moves `from` past them. Points with one time have no order, so no page ends among them.
  std::vector<Item> read(std::int64_t& from, std::int64_t to, std::size_t limit) {
    const JsonResponse response = query(select_ + between(from, to) + " LIMIT " + std::to_string(limit));
    const JsonValue series = series_of(response);
    std::vector<JsonValue> rows;
    for (const JsonValue row : series["values"]) rows.push_back(row);
    const std::int64_t end = rows.size() < limit ? to : time_of(rows.back());
    if (!rows.empty() && time_of(rows.front()) == end) return read(from, to, 2 * limit);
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
  std::map<std::string, std::string, std::less<>> aliases_;  // of the fields with several types
  std::set<std::string, std::less<>> floats_;                // the fields whose numbers are all floats
  std::uint64_t recount_ns_ = 0;
  bool recount_failed_ = false;
  bool has_planned_ = false;
};

}  // namespace
}  // namespace sluice::influxdb_source

SLUICE_PLUGIN("influxdb_source", SLUICE_SDK_VERSION, sluice::influxdb_source::InfluxdbSource);
SLUICE_CODES(sluice::influxdb_source::kCodes);
