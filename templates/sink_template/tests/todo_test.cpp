// SPDX-License-Identifier: Apache-2.0
// Delete this file once src/back_end.cpp is written, and test the real back end instead.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include <sluice/testing/sink_driver.hpp>

#include "sink_template.hpp"
#include "valid_config.hpp"

namespace sink_template_connector {
namespace {

constexpr const char* kDeleteMe = "The back end is no longer a placeholder: delete tests/todo_test.cpp.";

TEST(SinkTemplateTodo, FailsByNameUntilPushIsWritten) {
  sluice::testing::SinkOf<SinkTemplate> sink;
  const sluice::testing::TestPartition part;
  ASSERT_FALSE(sink->open(valid_config())) << kDeleteMe;
  ASSERT_FALSE(sink->assign({part}).failure);
  const auto failure = sink->write(part, std::vector<std::string>{"one"}).failure;
  ASSERT_TRUE(failure) << kDeleteMe;
  ASSERT_EQ(failure->code, "sink_template.todo") << kDeleteMe;
  EXPECT_EQ(failure->outcome_class, sluice::OutcomeClass::kFatal);
}

}  // namespace
}  // namespace sink_template_connector
