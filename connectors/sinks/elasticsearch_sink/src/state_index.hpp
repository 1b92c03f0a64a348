// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <list>
#include <optional>
#include <string>
#include <utility>

#include "cluster.hpp"

namespace sluice::elasticsearch_sink {

// Stores the mirror's state in checkpoint_index. While the cluster forbids that, the state stays in memory and a condition says so.
class StateIndex {
 public:
  StateIndex(const Settings& settings, const Context& context, Cluster& cluster)
      : settings_(settings), context_(context), cluster_(cluster) {}

  [[nodiscard]] std::optional<std::string> read(const std::string& key);
  void write(const std::string& key, const std::optional<std::string>& value);
  // The checkpoint that an earlier release stored under this id, or an empty text.
  [[nodiscard]] std::string read_released(const std::string& id);
  // These two keep nothing in memory and set no condition. If the cluster refuses, they return an empty text and false.
  [[nodiscard]] std::string read_note(const std::string& id);
  [[nodiscard]] bool write_note(const std::string& id, const std::string& text);

 private:
  using Entry = std::pair<std::string, std::optional<std::string>>;

  [[nodiscard]] std::string path_of(const std::string& id) const;
  // Valid until the next call. Missing if there is no such document.
  [[nodiscard]] JsonValue get(const std::string& id);
  // Returns false if the cluster refuses.
  [[nodiscard]] bool store(const Entry& entry);
  [[nodiscard]] const HttpResult& put(const std::string& id, const std::optional<std::string>& value);
  void prepare_mapping();
  void report_refusal(const HttpResult& response) const;
  void report_unsaved_events();

  const Settings& settings_;
  const Context& context_;
  Cluster& cluster_;
  JsonDocument response_;
  std::list<Entry> unsaved_;  // the oldest first
  bool has_mapping_ = false;
  bool could_read_ = false;
  bool has_unsaved_events_ = false;
  bool had_lost_events_ = false;  // before those
};

}  // namespace sluice::elasticsearch_sink
