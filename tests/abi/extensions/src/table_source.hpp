// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>
#include <vector>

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
  static constexpr sluice::Descriptor kDescriptor{.id = "table_source", .summary = "Uses the optional extensions", .node_local = true};

  TableSource(Config config, sluice::Context& context) : config_(std::move(config)), context_(context) {}

  void open(std::optional<std::string_view> /*state*/) override {
    context_.set_condition({.code = "slot.behind",
                            .subject = config_.slot,
                            .severity = sluice::Severity::kError,
                            .text = config_.slot + " is behind\n",
                            .hint = "wait"});
  }
  void poll(const sluice::PollRequest& request, sluice::SourceWriter& writer) override {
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
};
