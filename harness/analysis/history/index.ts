/** The history of a project's drills: whether it is ready, trends, charts and metrics. Does no I/O. */
export { answerOf, DEFAULT_MAX_AGE_MS, type Answer } from "./answer.ts";
export { renderAnswerMarkdown, renderAnswerText } from "./answer-text.ts";
export { renderHistoryPage, type HistoryLinks } from "./page.ts";
export { renderMetrics } from "./metrics.ts";
export type { ProjectDrill } from "./project.ts";
