// SPDX-License-Identifier: Apache-2.0
// Runs paging_scenarios.json. tests/integration/python/scenarios_test.py runs it against the Python SDK, and describes its format.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <functional>
#include <map>
#include <set>
#include <sstream>
#include <string>

#include <sluice/json_document.hpp>

#include "paging_reading.hpp"

namespace sluice::paging_model {
namespace {

using Variant = std::map<std::string, std::string>;

// Ignores `times`: a C++ cursor holds a number, so the spelling of a time cannot reach it.
Api api_of_variant(Variant variant) {
  variant.insert({{"cursor", "number"}, {"paging", "token"}, {"newest_first", "true"}, {"size", "3"}, {"ties", "ascending"}});
  const auto index = [&](const char* name, const Texts& values) { return std::ranges::find(values, variant[name]) - values.begin(); };
  Api api{.cursor = static_cast<CursorKind>(index("cursor", {"number", "time", "opaque", "none"})),
          .paging = static_cast<Paging>(index("paging", {"token", "cursor", "numbered"})),
          .newest_first = variant["newest_first"] == "true",
          .size = std::stoi(variant["size"]),
          .ties = static_cast<TieOrder>(index("ties", {"ascending", "descending", "scattered"})),
          .is_inclusive = variant["query"] == "inclusive",
          .has_page_numbers = variant["tokens"] == "numbers"};
  if (variant.contains("lookback_hours")) api.lookback = std::chrono::hours(std::stoi(variant["lookback_hours"]));
  return api;
}

class ScenarioRun {
 public:
  explicit ScenarioRun(const Variant& variant) : api_(api_of_variant(variant)), reading_(api_) {}

  void step(const Texts& words) {
    const auto number = [&](std::size_t i) { return i < words.size() ? std::stoi(words[i]) : 0; };
    const std::map<std::string, std::function<void()>> steps{
        {"insert", [&] { api_.insert(number(1), number(2)); }},
        {"insert_ties", [&] { api_.insert(number(1), 0, 0); }},
        {"insert_rejected", [&] { insert_marked(number(1), &Row::is_rejected); }},
        {"insert_unwanted", [&] { insert_marked(number(1), &Row::is_unwanted); }},
        {"begin", [&] { api_.begin(number(1)); }},
        {"commit", [&] { api_.commit(); }},
        {"delete", [&] { api_.rows.erase(number(1)); }},
        {"delete_emitted", [&] { delete_emitted(number(1)); }},
        {"replace_at_request", [&] { replace_at_request(number(1), number(2)); }},
        {"outage", [&] { outage(number(1), number(2)); }},
        {"refuse_pages_above", [&] { api_.largest = number(1); }},
        {"wait_minutes", [&] { reading_.advance(std::chrono::minutes(number(1))); }},
        {"expect_requests_per_drain", [&] { expect_requests_per_drain(number(1)); }},
        {"poll", [&] { poll(number(1)); }},
        {"read", [&] { read(number(1), number(2), /*restarts=*/false); }},
        {"read_with_restarts", [&] { read(number(1), number(2), /*restarts=*/true); }},
        {"restart_after_each_batch", [&] { restart_after_each_batch(number(1), number(2)); }},
        {"drain", [&] { reading_.drain(); }},
        {"expect_new", [&] { expect_new(words[1]); }},
        {"expect_all", [&] { expect_all(/*once=*/false); }},
        {"expect_all_once", [&] { expect_all(/*once=*/true); }},
        {"expect_idle", [&] { expect_idle(); }},
        {"expect_page_size", [&] { EXPECT_EQ(api_.size, number(1)); }},
        {"expect_too_large", [&] { expect_too_large(); }},
        {"expect_dead_letters", [&] { EXPECT_EQ(reading_.dead_letters, number(1)); }}};
    steps.at(words[0])();
    EXPECT_EQ(reading_.conditions(), Texts{});
    EXPECT_TRUE(has_outage_ || reading_.errors.empty());
  }

 private:
  void insert_marked(int count, bool Row::* mark) {
    api_.insert(count);
    for (int i = 0; i < count; ++i) api_.rows[api_.last_id - i].*mark = true;
  }
  void delete_emitted(int count) {
    for (int i = 1; i <= count; ++i) api_.rows.erase(std::stoll(reading_.log.at(static_cast<std::size_t>(i))));
  }
  void replace_at_request(int request, int id) {
    api_.on_request = [=, this] {
      if (api_.requests == request) api_.rows.erase(id);
      if (api_.requests == request + 1) api_.insert(1);
    };
  }
  void outage(int first, int length) {
    has_outage_ = true;
    api_.on_request = [=, this] {
      if (api_.requests >= first && api_.requests < first + length) throw http_error(404);
    };
  }
  void poll(int count) {
    for (int i = 0; i < count; ++i) reading_.poll();
  }
  void read(int total, int batch, bool restarts) {
    for (int polls = 0; std::ssize(reading_.log) < total; ++polls) {
      ASSERT_LT(polls, 200);
      reading_.poll(static_cast<std::uint32_t>(batch));
      if (restarts) reading_.restart();
    }
  }
  void restart_after_each_batch(int total, int batch) {
    while (std::ssize(reading_.log) < total && !::testing::Test::HasFatalFailure()) {
      read(static_cast<int>(reading_.log.size()) + 1, batch, /*restarts=*/false);
      reading_.restart();
    }
  }
  void expect_new(const std::string& expected) {
    std::string found;
    for (; checked_ < reading_.log.size(); ++checked_) {
      const std::string& payload = reading_.log[checked_];
      found.append(found.empty() ? "" : " ").append(payload);
      EXPECT_EQ(reading_.topics[checked_], payload.find('v') == std::string::npos ? payload.substr(payload.size() - 2, 1) : "");
    }
    EXPECT_EQ(found, expected);
  }
  void expect_all(bool once) {
    EXPECT_THAT(api_.missing(reading_.log), ::testing::IsEmpty());
    EXPECT_TRUE(!once || std::set(reading_.log.begin(), reading_.log.end()).size() == reading_.log.size());
    for (const auto& [id, row] : api_.rows)
      EXPECT_FALSE((row.is_rejected || row.is_unwanted) && std::ranges::count(reading_.log, row.payload()) > 0);
  }
  void expect_too_large() {
    EXPECT_EQ(reading_.drain(), Texts{});
    EXPECT_THAT(reading_.errors, ::testing::Contains("http.invalid_response"));
    reading_.errors.clear();
  }
  void expect_requests_per_drain(int most) {
    api_.requests = 0;
    reading_.drain();
    EXPECT_LE(api_.requests, most);
  }
  void expect_idle() {
    api_.requests = 0;
    EXPECT_EQ(reading_.drain(), Texts{});
    EXPECT_EQ(api_.requests, 1);
  }

  Api api_;
  Reading reading_;
  std::size_t checked_ = 0;
  bool has_outage_ = false;
};

void run_variants(JsonValue scenario, Variant variant) {
  for (const JsonValue values : scenario["each"]) {
    if (variant.contains(std::string(values.key()))) continue;
    for (const JsonValue value : values) {
      variant[std::string(values.key())] = value.text();
      run_variants(scenario, variant);
    }
    return;
  }
  SCOPED_TRACE(std::string(scenario["name"].text()) + ::testing::PrintToString(variant));
  ScenarioRun run(variant);
  for (const JsonValue step : scenario["steps"]) {
    Texts words;
    for (const JsonValue word : step) {
      const std::string text(word.text());
      words.push_back(variant.contains(text) ? variant[text] : text);
    }
    run.step(words);
  }
}

TEST(PagingScenarios, HoldInBothSdks) {
  std::ostringstream text;
  text << std::ifstream(SLUICE_SOURCE_DIR "/tests/unit/sdk/paging_scenarios.json").rdbuf();
  JsonDocument document;
  for (const JsonValue scenario : document.parse(text.str())) run_variants(scenario, {});
}

}  // namespace
}  // namespace sluice::paging_model
