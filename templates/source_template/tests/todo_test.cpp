// SPDX-License-Identifier: Apache-2.0
// Delete this file once src/back_end.cpp is written, and test the real back end instead.
#include <gtest/gtest.h>

#include <sluice/testing/source_driver.hpp>

#include "source_template.hpp"
#include "valid_config.hpp"

namespace source_template_connector {
namespace {

constexpr const char* kDeleteMe = "The back end is no longer a placeholder: delete tests/todo_test.cpp.";

TEST(SourceTemplateTodo, FailsByNameUntilFetchIsWritten) {
  sluice::testing::SourceOf<SourceTemplate> source;
  ASSERT_FALSE(source->open(valid_config())) << kDeleteMe;
  const auto failure = source->poll().failure;
  ASSERT_TRUE(failure) << kDeleteMe;
  ASSERT_EQ(failure->code, "source_template.todo") << kDeleteMe;
  EXPECT_EQ(failure->outcome_class, sluice::OutcomeClass::kFatal);
}

}  // namespace
}  // namespace source_template_connector
