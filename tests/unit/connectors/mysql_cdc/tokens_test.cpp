// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/tokens/tokens.hpp"

#include <gtest/gtest.h>

namespace sluice::sql {
namespace {

std::string texts(std::string_view text, const Syntax& syntax) {
  std::string joined;
  for (const Token& token : tokenize(text, syntax)) joined += '[' + token.text + ']';
  return joined;
}

TEST(Tokens, AStatementKeepsOnlyTheCommentsThatMysqlExecutes) {
  EXPECT_EQ(texts("a /* b */ /*!80000 c */ # d\n e -- f", Syntax::mysql_statement()), "[a][c][e]");
}

TEST(Tokens, AStatementMayHaveANameThatLooksLikeANumber) {
  EXPECT_EQ(texts("db1.1e3x", Syntax::mysql_statement()), "[db1][.][1e3x]");
}

TEST(Tokens, SqlModeDecidesQuotesAndEscapes) {
  constexpr std::uint64_t kAnsiQuotes = 1U << 2U;
  constexpr std::uint64_t kNoBackslashEscapes = 1U << 20U;
  EXPECT_EQ(texts(R"("a\n" 'b\n')", Syntax::mysql_statement()), "[a\n][b\n]");
  EXPECT_EQ(texts(R"("a\n" 'b\n')", Syntax::mysql_statement(kAnsiQuotes)), "[a\\n][b\n]");
  EXPECT_EQ(texts(R"("a\n" 'b\n')", Syntax::mysql_statement(kNoBackslashEscapes)), "[a\\n][b\\n]");
}

TEST(Tokens, PrintedLiteralsOperatorsAndCommentsAreWhole) {
  EXPECT_EQ(texts("1.5e-3 <=> 0x41 _utf8mb4'a''b' /*!80003 SRID 0 */", kPrintedByMysql), "[1.5e-3][<=>][A][a'b][/*!80003 SRID 0 */]");
  EXPECT_EQ(texts(R"("a""b" #>> 'c\'::text)", kPrintedByPostgres), R"([a"b][#>>][c\][::][text])");
}

}  // namespace
}  // namespace sluice::sql
