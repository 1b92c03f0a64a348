// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <string>
#include <utility>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/plugin.hpp>

// Emits one record to each configured topic, then only checkpoints. It has a condition until its first acknowledgement.
class TableSource : public sluice::Source {
 public:
  struct Config {
    std::vector<std::string> topics;
    std::string slot;

    static void bind(sluice::Binding<Config>& b) {
      b.optional("topics", &Config::topics, std::vector<std::string>{}, "Topics to write to.");
      b.optional("slot", &Config::slot, std::string("main"), "Subject of the condition.");
    }
    void validate() const {
      if (slot.find(' ') != std::string::npos) throw sluice::ConfigError("/slot", slot + " contains a space");
    }
  };
  static constexpr sluice::Descriptor kDescriptor{
      .id = "table_source", .summary = "Uses the optional extensions", .node_local = true, .can_wait = true};
  static constexpr std::array<sluice::Action, 2> kActions{{{"snapshot", "Reads a table again", sluice::ActionKind::kInstance, true},
                                                           {"slot", "Returns the slot's name", sluice::ActionKind::kDetached, false}}};

  static std::string act_detached(const Config& config, sluice::Context& context, const sluice::ActionRequest& /*request*/) {
    return R"({"slot":")" + config.slot + R"(","key":")" + std::string(context.connector_key()) + "\"}";
  }
  std::string act(const sluice::ActionRequest& request) {
    sluice::JsonDocument document;
    const std::string table(document.parse(request.arguments)["table"].text());
    if (table.empty()) throw sluice::RecordError("table.unknown", config_.slot + " has no such table", {.hint = "name a table"});
    context_.remove_table("public.old");
    context_.set_table(
        {.name = table, .state = "snapshot", .rows_done = 1, .rows_total = 2, .lag_ms = 3, .text = config_.slot, .hint = "h"});
    return R"({"max_record_bytes":)" + std::to_string(max_record_bytes_) + "}";
  }

  TableSource(Config config, sluice::Context& context) : config_(std::move(config)), context_(context) {}

  void open(std::optional<std::string_view> /*state*/) override {
    context_.set_condition({.code = "slot.behind",
                            .subject = config_.slot,
                            .severity = sluice::Severity::kError,
                            .text = config_.slot + " is behind\n",
                            .hint = "wait"});
    context_.set_table({.name = "public.old", .state = "streaming"});
  }
  void poll(const sluice::PollRequest& request, sluice::SourceWriter& writer) override {
    max_record_bytes_ = request.max_record_bytes;
    for (const std::string& topic : config_.topics) (void)writer.append({.payload = "row", .topic = topic});
    if (config_.topics.empty()) writer.checkpoint("partitions=" + std::to_string(request.partitions));
  }
  void on_result(std::uint64_t /*batch_id*/, sluice::BatchResult result) override {
    if (result != sluice::BatchResult::kAcked) return;
    config_.topics.clear();
    context_.clear_condition("slot.behind", config_.slot);
    context_.counter("acks_total", "Acknowledged polls").add();
  }

 private:
  Config config_;
  sluice::Context& context_;
  std::uint64_t max_record_bytes_ = 0;
};
