// SPDX-License-Identifier: Apache-2.0
// The contract tests of runtime/store. To run them on a back end, compile store_contract.cpp into its test binary and add:
//   INSTANTIATE_TEST_SUITE_P(Name, StoreContract, testing::Values(&make_back_end));
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "runtime/store/store.hpp"

namespace sluice::store {

// A running back end that starts with no topics.
class BackEndUnderTest {
 public:
  virtual ~BackEndUnderTest() = default;
  // Valid until restart().
  [[nodiscard]] virtual const Store& store() = 0;
  // Shuts the back end down and starts it on the same data.
  virtual void restart() = 0;
};

class StoreContract : public testing::TestWithParam<std::unique_ptr<BackEndUnderTest> (*)()> {
 protected:
  void SetUp() override;

  [[nodiscard]] const Store& store() { return back_end_->store(); }
  Result<client::AppendResult> append(client::AppendBatch batch);
  Result<void> commit(Epoch epoch, std::uint64_t next, std::uint64_t delivered);
  [[nodiscard]] std::vector<std::string> stored_payloads();

  std::unique_ptr<BackEndUnderTest> back_end_;
  client::TopicName topic_{"contract", "records"};
  PartitionRef partition_;
};

}  // namespace sluice::store
