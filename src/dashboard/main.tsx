// The app shell: navigation bar, banners and route table. To add a page, create a file in pages/ and add a row to `pages`.

import { render, type ComponentType } from "preact";
import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { signedOut } from "./app/api.ts";
import { cliCallbackUrl } from "./access/oidc.ts";
import { installSanitizer } from "./app/sanitize-hook.ts";
import { badgesOf } from "./overview/headline.ts";
import { count } from "../descriptions/humanize.ts";
import { listenToKeys } from "./app/keyboard.ts";
import { lazyPage } from "./app/lazy-page.tsx";
import { live, startClock } from "./app/live-stats.ts";
import { Execution } from "./pages/execution.tsx";
import { Executions } from "./pages/executions.tsx";
import { Failures } from "./pages/failures.tsx";
import { Job } from "./pages/job.tsx";
import { Jobs } from "./pages/jobs.tsx";
import type * as OnDemand from "./pages/on-demand.tsx";
import { Overview } from "./pages/overview.tsx";
import { AccountMenu } from "./access/account-menu.tsx";
import { Notices, ActionDialogs, SecretNotice } from "./actions/buttons.tsx";
import { keepFocus } from "./ui/focus.ts";
import { Head } from "./ui/page-layout.tsx";
import { ClusterPause } from "./cluster/pause-banner.tsx";
import { CliLoginConsent } from "./access/cli-login-consent.tsx";
import { openPalette } from "./app/command-palette.tsx";
import { SignIn } from "./access/sign-in.tsx";
import { State } from "./ui/status-badge.tsx";
import { FreshnessBanner } from "./app/freshness-banner.tsx";
import { staleness } from "./app/freshness.ts";
import type { Permission } from "./access/permissions.ts";
import { startRouter, currentRoute, to } from "./app/router.ts";
import { invitation, isSessionLoaded, me, loginError, rights, startSession } from "./app/session.ts";
import { applySettings, cycleZone, zoneLabel } from "./app/preferences.ts";

type Page = {
  readonly path: readonly string[];
  readonly show: ComponentType;
  readonly title?: string;
  /** Listed in the account menu instead of the navigation bar. */
  readonly isOfAccount?: true;
  /** Links to the page are hidden from users who don't have this permission in any namespace. */
  readonly permission?: Permission;
};

const onDemand = (name: keyof typeof OnDemand): ComponentType => lazyPage(async () => (await import("./pages/on-demand.tsx"))[name]);

/** `*` matches any path segment. Pages with a title appear in the navigation. */
const pages: readonly Page[] = [
  { path: [], show: Overview, title: "Overview" },
  { path: ["jobs"], show: Jobs, title: "Jobs" },
  { path: ["jobs", "*"], show: Job },
  { path: ["jobs", "*", "edit"], show: onDemand("Edit") },
  { path: ["new"], show: onDemand("New") },
  { path: ["executions"], show: Executions, title: "Runs" },
  { path: ["executions", "*"], show: Execution },
  { path: ["failures"], show: Failures, title: "Failures" },
  { path: ["types"], show: onDemand("JobTypes"), title: "Types" },
  { path: ["queues"], show: onDemand("Queues"), title: "Queues" },
  { path: ["forecast"], show: onDemand("Forecast"), title: "Forecast" },
  { path: ["alerts"], show: onDemand("Alerts"), title: "Alerts" },
  { path: ["inbox"], show: onDemand("Inbox"), title: "Inbox" },
  { path: ["inbox", "*"], show: onDemand("Mail") },
  { path: ["nodes"], show: onDemand("Cluster") },
  { path: ["nodes", "*"], show: onDemand("Node") },
  { path: ["cluster"], show: onDemand("Cluster"), title: "Cluster" },
  { path: ["wall"], show: onDemand("Wall") },
  { path: ["people"], show: onDemand("People"), title: "Users", isOfAccount: true },
  { path: ["secrets"], show: onDemand("Secrets"), title: "Secrets", isOfAccount: true, permission: "secrets:write" },
  { path: ["audit"], show: onDemand("Audit"), title: "Audit", isOfAccount: true, permission: "audit:read" },
  { path: ["settings"], show: onDemand("Settings"), title: "Settings", isOfAccount: true },
];

function availablePages(): readonly Page[] {
  return pages.filter(({ path }) => path[0] !== "inbox" || me.value?.inbox === true);
}

function pageAt(parts: readonly string[]): Page | undefined {
  return availablePages().find(({ path }) => path.length === parts.length && path.every((part, i) => part === "*" || part === parts[i]));
}

function findAnything(): void {
  if (me.value === undefined) return;
  const allowed = availablePages().filter(({ permission }) => permission === undefined || rights.value.mayAnywhere(permission));
  openPalette(allowed.flatMap(({ path, title }) => (title === undefined ? [] : [{ name: title, address: to(path) }])));
}

/** Focuses the job list's search field if there is one, and otherwise opens the palette. */
function findJob(): void {
  const field = document.querySelector<HTMLInputElement>("input#find-job");
  if (field === null) return findAnything();
  field.focus();
  return field.select();
}

function NavBar() {
  const [open = ""] = currentRoute.value.parts;
  const { failures: failing, cluster: problems } = badgesOf(live.value);
  const nav = useRef<HTMLElement>(null);
  // On narrow screens the navigation scrolls, so keep the current page's link in view.
  useEffect(() => {
    const at = nav.current?.querySelector<HTMLElement>("[aria-current]");
    if (nav.current !== null && at !== null && at !== undefined) nav.current.scrollLeft = at.offsetLeft - nav.current.clientWidth / 2;
  }, [open]);
  return (
    <header class="bar">
      <a class="home" href={to([])}>
        <svg viewBox="0 0 22 22" aria-hidden="true">
          <path d="M0 20V18.5L10.5 10v8.5L21 10v10z" />
          <path d="M12.5 2H21v5.3L12.5 14.2z" />
        </svg>
        Pawl <span>{me.value?.cluster.name}</span>
      </a>
      <nav ref={nav} class="pages" aria-label="Pages">
        {availablePages()
          .filter(({ title, isOfAccount }) => title !== undefined && isOfAccount !== true)
          .map(({ path, title }) => (
            <a key={title} href={to(path)} aria-current={open === (path[0] ?? "") ? "page" : undefined}>
              {title}
              {path[0] === "failures" && failing > 0 ? <b aria-label={`${failing} need you`}>{failing.toLocaleString("en")}</b> : null}
              {path[0] === "cluster" && problems > 0 ? <b aria-label={count(problems, "problem")}>{problems}</b> : null}
            </a>
          ))}
      </nav>
      <div class="tools">
        <button type="button" class="plain finder" aria-keyshortcuts="Control+K Meta+K" onClick={findAnything}>
          <span>
            Find<span class="wide"> a job</span>
          </span>
          <kbd>{navigator.userAgent.includes("Mac") ? "⌘K" : "Ctrl K"}</kbd>
        </button>
        <button type="button" class="plain zone" title="Switch the time zone (Alt+T)" onClick={cycleZone}>
          {zoneLabel.value}
        </button>
        <Liveness />
        <AccountMenu
          pages={pages.filter(({ isOfAccount, permission: need }) => {
            return isOfAccount === true && (need === undefined || rights.value.mayAnywhere(need));
          })}
        />
      </div>
    </header>
  );
}

function Liveness() {
  const stale = staleness.value;
  return stale?.fault === undefined ? <State state="up" word={stale ? "Partly live" : "Live"} /> : <State state="down" word="Not live" />;
}

function NotFound() {
  return (
    <Head title="Not found">
      Page not found.{" "}
      <span>
        <a href={to([])}>Go to the overview</a>
      </span>
    </Head>
  );
}

function CurrentPage() {
  const [error, reset] = useErrorBoundary();
  const { parts } = currentRoute.value;
  if (error !== undefined && error !== null) {
    return (
      <Head title="Failed">
        This page couldn't be displayed.{" "}
        <span>
          {String(error)}{" "}
          <button type="button" onClick={reset}>
            Try again
          </button>
        </span>
      </Head>
    );
  }
  const Show = pageAt(parts)?.show ?? NotFound;
  return <Show />;
}

function App() {
  if (cliCallbackUrl.value !== undefined) return <CliLoginConsent address={cliCallbackUrl.value} />;
  if (!isSessionLoaded.value)
    return loginError.value === undefined ? null : (
      <main>
        <h1 class="unseen">Pawl</h1>
        <p class="why" role="alert">
          The node isn't responding yet: {loginError.value}. Retrying…
        </p>
      </main>
    );
  if (me.value === undefined)
    return (
      <main>
        <h1 class="unseen">Pawl</h1>
        <SignIn again={false} />
      </main>
    );
  return (
    <>
      <button type="button" class="skip" onClick={() => document.getElementById("main")?.focus()}>
        Skip to content
      </button>
      <NavBar />
      <ClusterPause />
      <FreshnessBanner />
      <main id="main" tabIndex={-1} aria-labelledby="title">
        <CurrentPage key={[me.value.name, ...currentRoute.value.parts].join("/")} />
      </main>
      <Notices />
      <ActionDialogs />
      <SecretNotice />
      {signedOut.value || invitation.value !== undefined ? <SignIn again={signedOut.value} /> : null}
    </>
  );
}

installSanitizer();
keepFocus();
applySettings();
startClock();
listenToKeys({ findJob, findAnything });
const root = document.getElementById("page");
if (root !== null) render(<App />, root);
// Start the session first, so that the login code is gone from the URL before the router reads it.
void startSession();
startRouter();
