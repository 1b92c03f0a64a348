// SPDX-License-Identifier: Apache-2.0
// What every sink must do on a bad day, judged by what its back end has in the end. Here that is memory, which fails, refuses and hangs
// when it is told to. The same suite in front of your real back end, or of a server that speaks its protocol, knows more than this one.
// The suite also breaks the connection. For a real server, use WithProxy of sluice/testing/fault_proxy.hpp in place of the two fakes.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <sluice/testing/conformance.hpp>
#include <sluice/testing/faults.hpp>

#include "sink_template.hpp"
#include "valid_config.hpp"

namespace sink_template_connector {
namespace {

struct Memory {
  sluice::testing::Faults* faults = nullptr;
  sluice::testing::FakeConnection* connection = nullptr;
  std::vector<std::string> stored;
  std::string refused;
};

// Of the subject that is judged.
Memory* memory = nullptr;

class MemoryBackEnd final : public BackEnd {
 public:
  explicit MemoryBackEnd(const sluice::Context& context) : context_(context) {}

  void connect() override { memory->connection->connect(); }

  void push(const sluice::Batch& /*batch*/, std::span<const sluice::Record> records) override {
    memory->connection->send();
    memory->faults->pass(context_);
    std::vector<std::string> payloads;
    for (const sluice::Record& record : records) payloads.emplace_back(record.payload_or_empty());
    if (std::find(payloads.begin(), payloads.end(), memory->refused) != payloads.end())
      throw sluice::RecordError("test.refused", "refused");
    memory->stored.insert(memory->stored.end(), payloads.begin(), payloads.end());
    memory->connection->receive();
  }

 private:
  const sluice::Context& context_;
};

struct SinkOnMemory final : SinkTemplate {
  SinkOnMemory(Settings settings, sluice::Context& context) : SinkTemplate(std::move(settings), context) {
    use(std::make_unique<MemoryBackEnd>(context));
  }
};

class SinkTemplateSubject final
    : public sluice::testing::WithFakeConnection<sluice::testing::WithFaults<sluice::testing::SinkSubjectOf<SinkOnMemory>>> {
 public:
  SinkTemplateSubject() {
    memory_.faults = &faults_;
    memory_.connection = &connection_;
    memory = &memory_;
  }
  [[nodiscard]] std::string config() const override { return valid_config({{"max_records", "4"}}); }
  std::vector<std::string> stored() override { return memory_.stored; }
  void fail_store(std::size_t n) override { faults_.fail(n); }
  void refuse(const std::string& payload) override { memory_.refused = payload; }

 private:
  Memory memory_;
};

SLUICE_SINK_CONFORMANCE(SinkTemplateConformance, SinkTemplateSubject);

}  // namespace
}  // namespace sink_template_connector
