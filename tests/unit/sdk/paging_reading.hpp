// SPDX-License-Identifier: Apache-2.0
// Runs a PagedSource over a script or the model of an API.
#pragma once

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include <sluice/paging/source.hpp>
#include <sluice/testing/source_driver.hpp>

#include "paging_model.hpp"

namespace sluice::paging_model {

using Texts = std::vector<std::string>;

struct Script {
  std::function<Page(const PageRequest&)> fetch = {};
  std::function<Page(const ChildRequest&)> fetch_children = {};
  bool newest_first = false;
  std::uint32_t page_size = 500;
  std::optional<Duration> lookback = {};
  bool bookmarks = false;
};

struct ScriptedSource final : PagedSource {
  struct Config {
    static void bind(Binding<Config>& /*b*/) {}
  };
  static constexpr Descriptor kDescriptor{.id = "scripted", .summary = "Calls the functions of a test"};
  static inline const Script* script = nullptr;

  ScriptedSource(Config /*config*/, Context& context)
      : PagedSource(context, {.page_size = script->page_size,
                              .poll_interval = Duration(0),
                              .newest_first = script->newest_first,
                              .cursor_lookback = script->lookback,
                              .bookmarks = script->bookmarks}) {}
  void connect() override {}
  Page fetch(const PageRequest& request) override { return script->fetch(request); }
  Page fetch_children(const ChildRequest& request) override { return script->fetch_children(request); }
};

// A source and its log. One exists at a time.
class Reading {
 public:
  explicit Reading(Script script) : script_(std::move(script)) { restart(); }
  explicit Reading(Api& api)
      : Reading({.fetch = [&api](const PageRequest& request) { return api.fetch(request); },
                 .fetch_children = [&api](const ChildRequest& request) { return api.fetch_children(request); },
                 .newest_first = api.newest_first,
                 .lookback = api.lookback}) {}

  // As after kill -9: only the stored state survives.
  void restart() {
    const std::optional<std::string> state = source_ ? (*source_)->stored_state() : std::nullopt;
    ScriptedSource::script = &script_;
    source_.emplace().host().run_once();  // so that the source says when it is idle
    source_->host().use_manual_clock();
    EXPECT_FALSE((*source_)->open("{}", state));
  }

  // Returns the number of records.
  std::size_t poll(std::uint32_t max_records = 5000, bool stores = true) {
    const auto report = (*source_)->poll({.max_records = max_records});
    if (report.failure) errors.push_back(report.failure->code);
    if (stores) dead_letters += std::ssize(report.rejected);
    if (report.failure || (*source_)->batches_in_flight() == 0) return 0;
    EXPECT_FALSE(stores ? (*source_)->ack() : (*source_)->nack());
    if (!stores) return report.records.size();
    for (const auto& record : report.records) {
      log.push_back(record.payload.value_or(""));
      topics.push_back(record.topic);
    }
    return report.records.size();
  }

  // Polls until the source is idle or keeps failing. Returns the new records.
  Texts drain(std::uint32_t max_records = 5000) {
    const auto first = std::ssize(log);
    errors.clear();
    for (int polls = 0; polls < 2000 && errors.size() < 20; ++polls) {
      if (poll(max_records) == 0 && has_finished()) break;
    }
    return {log.begin() + first, log.end()};
  }

  void look_back(Duration lookback) {
    script_.lookback = lookback;
    restart();
  }

  void advance(Duration by) { source_->host().advance(by); }
  [[nodiscard]] std::int64_t wall_us() { return source_->host().table().wall_us(source_->host().table().host_data); }
  [[nodiscard]] std::string state() { return (*source_)->stored_state().value_or(""); }
  [[nodiscard]] bool has_finished() { return source_->host().finished() == true; }

  [[nodiscard]] Texts conditions() {
    Texts codes;
    for (const Condition& each : source_->host().conditions()) codes.push_back(each.code + (each.severity == Severity::kError ? "!" : ""));
    return codes;
  }

  Texts log;
  Texts topics;
  Texts errors;
  std::int64_t dead_letters = 0;

 private:
  Script script_;
  std::optional<testing::SourceOf<ScriptedSource>> source_;
};

inline Page numbers(std::initializer_list<std::int64_t> values, std::string next_token = {}) {
  Page page{.next_token = std::move(next_token)};
  for (const std::int64_t value : values) page.items.push_back({.cursor = Cursor::number(value), .payload = std::to_string(value)});
  return page;
}

}  // namespace sluice::paging_model
